import { expect, test, vi } from "vitest";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { pause } from "#/server/lib/ports/pause.ts";
import { SpaceAlarm } from "#/server/member/tasks/space-alarm.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";

/** Simulates the member catching up with the cluster's log, which it does before it raises the NOSPACE alarm. */
type CatchUp = (clock: ManualClock) => Promise<void>;

const LIMITS = { quota: { quotaBytes: 200_000 }, memory: { dataMemoryBytes: 128 * 1024 } };

/**
 * Creates a member that exceeds the given limit and whose compaction never finishes. Its data can keep growing, as it
 * would while other members accept writes.
 */
function laggingMember(limit: keyof typeof LIMITS, catchUp: CatchUp = () => Promise.resolve()) {
  const member = new TestMachine(LIMITS[limit]);
  const { machine } = member;
  const clock = new ManualClock();
  let keys = 0;
  let isRaised = false;
  const alarm = new SpaceAlarm({
    selfId: 1n,
    replica: { machine } as never,
    compactor: { isWaitingForScan: false },
    flusher: { flushForRequest: () => Promise.resolve() },
    clock,
    logger: silentLogger,
    requestTimeoutMs: 7000,
    propose: () => Promise.resolve((isRaised = true)),
    catchUp: () => catchUp(clock),
  });
  const grow = () => member.put(String(keys++).padEnd(1000), "");
  while (machine.quota.fits(1)) grow();
  machine.mvcc.scheduleCompaction(2);
  /** Adds `keysPerSecond` keys each second, and returns the number of seconds until the member raises the alarm. */
  const secondsToAlarm = async (keysPerSecond: number): Promise<number> => {
    for (let seconds = 0; seconds < 100; seconds++) {
      if (isRaised) return seconds;
      for (let n = 0; n < keysPerSecond; n++) grow();
      alarm.onExceeded(1, false);
      clock.advance(1000);
      await new Promise(setImmediate);
    }
    return Infinity;
  };
  return { machine, secondsToAlarm };
}

test.each(["quota", "memory"] as const)(
  "a compaction defers the alarm only until usage is 1.5 times the %s limit",
  async (limit) => {
    const { machine, secondsToAlarm } = laggingMember(limit);
    expect(await secondsToAlarm(4)).toBeLessThan(30);
    expect(machine.quota.usedShare).toBeGreaterThan(1.5);
    expect(machine.quota.usedShare).toBeLessThan(1.7);
  },
);

test.each<[string, CatchUp]>([
  ["a compaction that never finishes", () => Promise.resolve()],
  ["a catch-up that never finishes", () => new Promise(() => undefined)],
  [
    "a catch-up that keeps failing",
    (clock) => pause(clock, 7000).then(() => Promise.reject(new DomainError("timeout"))),
  ],
])("%s defers the alarm for 60 seconds", async (_, catchUp) => {
  expect(await laggingMember("quota", catchUp).secondsToAlarm(0)).toBe(60);
});

test.each([
  ["its proposal", "propose", 2],
  ["the flush of its cause", "flushForRequest", 2],
  ["the catch-up before it", "catchUp", 1],
])("an alarm is logged as failed if %s fails, and the next write raises it", async (_, failing, proposals) => {
  const member = new TestMachine(LIMITS.memory);
  for (let keys = 0; member.machine.quota.fits(1); keys++) member.put(String(keys).padEnd(1000), "");
  const steps = Object.fromEntries(
    ["propose", "flushForRequest", "catchUp"].map((name) => [name, vi.fn(() => Promise.resolve())]),
  );
  steps[failing].mockRejectedValueOnce(new Error("injected"));
  const logger = { warn: vi.fn() };
  const options = { selfId: 1n, replica: member, flusher: steps, clock: new ManualClock(), logger };
  const alarm = new SpaceAlarm({ ...options, ...steps });
  for (let writes = 0; writes < 2; writes++) {
    alarm.onExceeded(1, false);
    await new Promise(setImmediate);
  }
  expect(logger.warn.mock.calls.filter(([message]) => message === "failed to raise alarm")).toEqual([
    ["failed to raise alarm", { alarm: "NOSPACE", error: "Error: injected" }],
  ]);
  expect(steps.propose).toHaveBeenCalledTimes(proposals);
});

/** Member 1, which is over its quota until the test sets `quota.freeBytes`. Its catch-up takes one second. */
function fullMember({ isStandby = false, isCompacting = false, isWaitingForScan = false, alarmOf = 0n } = {}) {
  const [clock, propose] = [new ManualClock(), vi.fn(async () => undefined)];
  const quota = { freeBytes: 0, usedShare: 1, fits: (bytes) => bytes <= quota.freeBytes };
  const machine = {
    quota,
    indexMemory: { isFull: false },
    membership: { isStandby: () => isStandby },
    mvcc: { compactionJobs: isCompacting ? [{}] : [] },
    alarms: { has: () => alarmOf !== 0n, isRaisedBy: (id) => id === alarmOf },
  };
  const catchUp = vi.fn(() => pause(clock, 1000));
  const options = { selfId: 1n, replica: { machine }, compactor: { isWaitingForScan }, logger: silentLogger };
  const alarm = new SpaceAlarm({ ...options, clock, propose, catchUp, requestTimeoutMs: 1500 });
  const run = async () => {
    for (let i = 0; i < 4; i++) await new Promise(setImmediate).then(() => clock.advance(500));
    await new Promise(setImmediate);
  };
  const admit = (bytes) =>
    alarm.admit(bytes).then(
      () => "admitted",
      ({ fault }) => fault,
    );
  return { alarm, quota, propose, catchUp, run, admit };
}

test.each([
  ["it still does not fit", {}, () => undefined, "no-space", true],
  ["catching up frees space", {}, ({ quota }) => (quota.freeBytes = 10), "admitted", false],
  ["the member stops", {}, ({ alarm }) => alarm.stop(), "stopped", false],
  ["the member belongs to a standby", { isStandby: true }, () => undefined, "no-space", false],
  ["its own alarm is active", { alarmOf: 1n }, () => undefined, "no-space", false],
  ["another member's alarm is active", { alarmOf: 2n }, () => undefined, "no-space", true],
  ["a compaction runs", { isCompacting: true }, () => undefined, "timeout", false],
  ["a compaction waits for a scan", { isCompacting: true, isWaitingForScan: true }, () => undefined, "no-space", true],
  ["a compaction runs during an alarm", { isCompacting: true, alarmOf: 2n }, () => undefined, "no-space", false],
])("a write raises the alarm only if the member's size is final: %s", async (_, options, event, outcome, isRaised) => {
  const member = fullMember(options);
  const admitted = member.admit(10);
  event(member);
  await member.run();
  expect([await admitted, member.propose.mock.calls.length > 0]).toEqual([outcome, isRaised]);
});

test("writes share one check, after which each is judged by its own size", async () => {
  const { admit, quota, run, catchUp, propose } = fullMember();
  const outcomes = [admit(11), admit(10)];
  quota.freeBytes = 10;
  await run();
  expect([await Promise.all(outcomes), catchUp.mock.calls.length]).toEqual([["no-space", "admitted"], 1]);
  propose.mockClear();
  const next = admit(10);
  await run();
  expect([await next, catchUp.mock.calls.length, propose.mock.calls]).toEqual(["admitted", 2, []]);
});

test.each([
  ["at once if its size is current", {}, true, [1, 0]],
  ["after it has caught up otherwise", {}, false, [0, 1]],
  ["never on a standby", { isStandby: true }, false, [0, 0]],
])("a member that applies a write that does not fit raises the alarm %s", (_, options, isSizeCurrent, counts) => {
  const { alarm, propose, catchUp } = fullMember(options);
  alarm.onExceeded(10, isSizeCurrent);
  expect([propose.mock.calls.length, catchUp.mock.calls.length]).toEqual(counts);
});

import { expect, test } from "vitest";
import { LeaderConfirmation } from "#/server/consensus/driver/leader-confirmation.ts";
import { PauseDetector } from "#/server/consensus/driver/pause-detector.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const settle = (): Promise<unknown> => new Promise(setImmediate);

function setUp() {
  const clock = new ManualClock();
  const pauses = new PauseDetector(clock, 100);
  const requests: Uint8Array[] = [];
  /** For each recovery, the time since its pause began. */
  const recoveries: number[] = [];
  let id = 0n;
  const confirmation = new LeaderConfirmation({
    clock,
    pauses,
    requestConfirmation: (context) => void requests.push(context),
    nextId: () => ++id,
    electionTimeoutMs: 1000,
    timeoutMs: 7000,
  });
  confirmation.onRecovered((sinceMs) => recoveries.push(clock.nowMs - sinceMs));
  clock.every(100, () => pauses.check());
  /** Lets a quorum respond to the latest request. */
  const respond = async () => {
    await settle();
    expect(confirmation.onReadState(requests.at(-1)!, 3)).toBe(true);
    await settle();
  };
  return { clock, confirmation, requests, recoveries, respond };
}

test("ignores the read index of a client's read", () => {
  expect(setUp().confirmation.onReadState(new Uint8Array(8), 3)).toBe(false);
});

test("the age of a confirmation counts from its start, because a response may be delayed", async () => {
  const { clock, confirmation, respond } = setUp();
  expect(confirmation.ageMs).toBe(Infinity);
  void confirmation.confirm();
  await settle();
  clock.advance(400);
  expect(confirmation.ageMs).toBe(Infinity);
  await respond();
  expect(confirmation.ageMs).toBe(400);
});

test("the age of a confirmation includes a suspension of the machine", async () => {
  const { clock, confirmation, respond } = setUp();
  void confirmation.confirm();
  await respond();
  const unixMs = clock.unixMs.bind(clock);
  clock.unixMs = () => unixMs() + 800;
  clock.suspendedMs = () => 800;
  expect(confirmation.ageMs).toBe(800);
});

test("a pause that is shorter than an election timeout needs no confirmation", async () => {
  const { clock, confirmation, requests } = setUp();
  clock.nowMs += 999;
  expect(confirmation.isOverdue).toBe(false);
  await settle();
  expect(requests).toEqual([]);
});

test("after a pause of an election timeout, a confirmation is overdue even before the next tick", async () => {
  const { clock, confirmation, recoveries, respond } = setUp();
  clock.nowMs += 1000;
  expect([confirmation.isOverdue, confirmation.pauseMs]).toEqual([true, 1000]);
  await respond();
  expect([confirmation.isOverdue, confirmation.pauseMs, recoveries]).toEqual([false, 0, [1000]]);
});

test("an overdue confirmation is retried after its timeout", async () => {
  const { clock, confirmation, respond } = setUp();
  clock.nowMs += 4000;
  for (let ticks = 0; ticks < 80; ticks++) {
    expect(confirmation.isOverdue).toBe(true);
    await settle();
    clock.advance(100);
  }
  await respond();
  expect(confirmation.isOverdue).toBe(false);
});

test.each([
  [2000, true],
  [400, false],
])("a second pause of %i ms voids the confirmation that began before it: %s", async (lengthMs, isVoid) => {
  const { clock, confirmation, recoveries, respond } = setUp();
  clock.nowMs += 4000;
  expect(confirmation.isOverdue).toBe(true);
  await settle();
  clock.nowMs += lengthMs;
  expect(confirmation.pauseMs).toBe(4000);
  await respond();
  expect(confirmation.isOverdue).toBe(isVoid);
  if (isVoid) await respond();
  expect(recoveries).toEqual([4000 + lengthMs]);
});

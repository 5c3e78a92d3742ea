import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { ScanAbortedError } from "#/server/storage/backend/scan-aborted-error.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { SnapshotTransfer, type SnapshotTransferOptions } from "#/server/member/tasks/snapshots/snapshot-transfer.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

function createTransfer(take: () => Promise<never>): SnapshotTransfer {
  return new SnapshotTransfer({ state: { snapshots: { take } } } as unknown as SnapshotTransferOptions);
}

test.each([
  ["was aborted during its scan", new ScanAbortedError()],
  ["was canceled", new DomainError("canceled")],
])("a snapshot that %s is not offered, and the member keeps running", async (_, error) => {
  const transfer = createTransfer(() => Promise.reject(error));
  expect(await transfer.offerSnapshot(() => true)).toBeUndefined();
});

test("an I/O error from the store is propagated as a fatal error", async () => {
  const transfer = createTransfer(() => Promise.reject(new Error("I/O error")));
  await expect(transfer.offerSnapshot(() => true)).rejects.toThrow("I/O error");
});

const DAMAGE = new DamageError("read", { file: "000001.val", reason: "corrupt" });

/** Returns a snapshot source whose snapshots fail while they are sent. */
const failingWhileSent = (error) => async () => ({
  position: { index: 1, term: 1, confState: {} },
  async *read() {
    yield new Uint8Array(1);
    throw error;
  },
});

test.each([
  ["damage before it is offered", () => Promise.reject(DAMAGE), 1, "not offered"],
  ["damage while it is sent", failingWhileSent(DAMAGE), 1, "DamageError"],
  ["an aborted scan while it is sent", failingWhileSent(new ScanAbortedError()), 0, "ScanAbortedError"],
])(
  "only damage is reported, and delays the next attempt by a second: a snapshot meets %s",
  async (_, take, reports, expected) => {
    const [clock, onUnreadable] = [new ManualClock(), vi.fn()];
    const transfer = new SnapshotTransfer({
      state: { snapshots: { take } },
      replica: new TestMachine(),
      clock,
      onUnreadable,
    });
    let outcome;
    void transfer
      .offerSnapshot(() => true, 2n)
      .then((snapshot) => (snapshot ? Array.fromAsync(snapshot.read()) : "not offered"))
      .catch((error) => error.constructor.name)
      .then((result) => (outcome = result));
    const outcomes = [];
    for (const ms of [0, 999, 1]) {
      clock.advance(ms);
      await nextIteration();
      outcomes.push(outcome);
    }
    expect(outcomes).toEqual(reports > 0 ? [undefined, undefined, expected] : [expected, expected, expected]);
    expect(onUnreadable).toHaveBeenCalledTimes(reports);
  },
);

test.each([
  ["is discarded once the log has reached it", (applied) => applied.advanceTo(9), [[9]]],
  ["is kept while the log is behind it", (applied) => applied.advanceTo(8), []],
  ["is kept, without a failure, when the member stops", (applied) => applied.fail("stopped"), []],
])("a received snapshot that Raft has not installed %s", async (_, proceed, discards) => {
  const [applied, onFailure] = [new AppliedIndex(5), vi.fn()];
  const installer = { accept: vi.fn(), discardObsolete: vi.fn() };
  new SnapshotTransfer({ state: { applied, installer }, onFailure }).keepSnapshot(9, "store-9");
  proceed(applied);
  await nextIteration();
  expect([installer.accept.mock.calls, installer.discardObsolete.mock.calls]).toEqual([[[9, "store-9"]], discards]);
  expect(onFailure).not.toHaveBeenCalled();
});

const machineOf = (currentRevision, membership?) => ({ mvcc: { currentRevision }, membership });

/** A follower at index 5. `steps` lists what its components do. Slow steps are listed when they end. */
function installingFollower({ appliedWhenIdle = 5 } = {}) {
  const steps: string[] = [];
  const step = (name) => (value?) => void steps.push(value === undefined ? name : `${name} ${value.id ?? value}`);
  const slowStep = (name) => () => nextIteration().then(() => step(name)());
  const [replica, consensus] = [{ machine: machineOf(3) }, { snapshotsInstalling: 0 }];
  const applied = { value: 5, advanceTo: step("applied") };
  const install = async () => {
    await slowStep(`replaced, with ${consensus.snapshotsInstalling} installing`)();
    replica.machine = machineOf(8, { members: [{ id: 2n }, { id: 4n }], removedIds: [3n] });
  };
  const transfer = new SnapshotTransfer({
    replica,
    log: () => ({ addMember: step("added"), removeMember: step("removed") }),
    applyQueue: {
      pauseWhenIdle: () => slowStep("paused")().then(() => (applied.value = appliedWhenIdle)),
      resume: step("resumed"),
    },
    onInstalled: step("installed"),
    state: {
      applied,
      stats: { consensus },
      installer: { install },
      flusher: { flush: slowStep("flushed"), runWithoutFlushing: (work) => (step("no flushes")(), work()) },
      localSnapshotter: { onInstalled: step("log begins at") },
      watchers: { onReplicaReplaced: step("watchers continue after") },
      compactor: { start: step("compacting") },
    },
  });
  const run = () => transfer.installSnapshot({ metadata: { index: 9 } }, step("Raft notified"));
  return { steps, consensus, run };
}

test("nothing is applied or flushed while a snapshot replaces the state, and every component then follows it", async () => {
  const { steps, consensus, run } = installingFollower({ appliedWhenIdle: 8 });
  await run();
  expect(steps.slice(0, 4)).toEqual(["paused", "flushed", "no flushes", "replaced, with 1 installing"]);
  expect(steps.slice(4, -1).toSorted()).toEqual([
    "Raft notified",
    "added 2",
    "added 4",
    "applied 9",
    "compacting",
    "installed",
    "log begins at 9",
    "removed 3",
    "watchers continue after 3",
  ]);
  expect([steps.at(-1), consensus.snapshotsInstalling]).toEqual(["resumed", 0]);
});

test("a snapshot is not installed if the queued entries reach its index", async () => {
  const { steps, run } = installingFollower({ appliedWhenIdle: 9 });
  await run();
  expect(steps).toEqual(["paused", "resumed"]);
});

const diskError = (code) => new DiskError("write", "/data", Object.assign(new Error(code), { code }));

test.each([
  ["a broken connection", new Error("reset"), false, 0],
  ["a full disk", diskError("ENOSPC"), true, 0],
  ["a failed disk", diskError("EIO"), false, 1],
])("a transfer that meets %s fails, and only a failed disk ends the member", async (_, error, isDelayed, failures) => {
  const [clock, onFailure, onRejected] = [new ManualClock(), vi.fn(), vi.fn()];
  const installer = { discardObsolete: vi.fn(), receive: () => Promise.reject(error) };
  const replica = { machine: { consistentIndex: 5 } };
  void new SnapshotTransfer({ state: { installer }, replica, clock, onFailure }).receiveSnapshot().catch(onRejected);
  for (const [ms, count] of [
    [0, Number(!isDelayed)],
    [9999, Number(!isDelayed)],
    [1, 1],
  ]) {
    clock.advance(ms);
    await nextIteration();
    expect(onRejected).toHaveBeenCalledTimes(count);
  }
  expect([installer.discardObsolete.mock.calls, onFailure.mock.calls.length]).toEqual([[[5]], failures]);
});

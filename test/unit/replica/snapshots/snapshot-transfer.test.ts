import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { ScanAbortedError } from "../../../../server/backend/scan-aborted-error.ts";
import { DomainError } from "../../../../server/base/domain-error.ts";
import {
  SnapshotTransfer,
  type SnapshotTransferOptions,
} from "../../../../server/replica/snapshots/snapshot-transfer.ts";
import { DamageError } from "../../../../server/ports/damage-error.ts";
import { AppliedIndex } from "../../../../server/replica/applied-index.ts";
import { TestMachine } from "../../../support/storage/test-machine.ts";
import { ManualClock } from "../../../support/time/manual-clock.ts";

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

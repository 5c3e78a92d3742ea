import { expect, test, vi } from "vitest";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { Defragmenter } from "#/server/member/tasks/store/defragmenter.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";
import { NodeStats } from "#/server/member/tasks/node-stats.ts";
import { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";

const STORE_CLOSED_ERROR = new DiskError("compact", "store", new Error("the store is closed"));

/** Runs a defragmentation in which the store calls `beforeFailure` and then fails. */
function runFailingDefragmentation(
  beforeFailure: (components: { replica: { store: object }; flusher: { isStopped: boolean } }) => void,
) {
  const compact = async (): Promise<void> => {
    beforeFailure({ replica, flusher });
    throw STORE_CLOSED_ERROR;
  };
  const replica = { machine: new TestMachine().machine, store: { compact } };
  const flusher = { flush: () => Promise.resolve(), flushForRequest: () => Promise.resolve(), isStopped: false };
  return new Defragmenter({ replica, flusher, clock: new ManualClock(), logger: silentLogger } as never).run();
}

test("a defragmentation succeeds if a snapshot replaces the store while it runs", async () => {
  await expect(runFailingDefragmentation(({ replica }) => (replica.store = {}))).resolves.toBeUndefined();
});

test("a defragmentation fails with the fault `stopped` if the member is stopping", async () => {
  await expect(runFailingDefragmentation(({ flusher }) => (flusher.isStopped = true))).rejects.toMatchObject({
    fault: "stopped",
  });
});

test("a defragmentation propagates any other store failure", async () => {
  await expect(runFailingDefragmentation(() => undefined)).rejects.toBe(STORE_CLOSED_ERROR);
});

test("a failure is reported for ten minutes, or until a defragmentation succeeds", async () => {
  const clock = new ManualClock();
  const store = { compact: (): Promise<void> => Promise.reject(STORE_CLOSED_ERROR) };
  const replica = { machine: new TestMachine().machine, store };
  const flusher = { flush: () => Promise.resolve(), flushForRequest: () => Promise.resolve(), isStopped: false };
  const defragmenter = new Defragmenter({ replica, flusher, clock, logger: silentLogger } as never);
  await expect(defragmenter.run()).rejects.toBe(STORE_CLOSED_ERROR);
  clock.advance(599_000);
  expect(defragmenter.hasFailedRecently).toBe(true);
  clock.advance(1000);
  expect(defragmenter.hasFailedRecently).toBe(false);
  await expect(defragmenter.run()).rejects.toBe(STORE_CLOSED_ERROR);
  store.compact = () => Promise.resolve();
  await defragmenter.run();
  expect(defragmenter.hasFailedRecently).toBe(false);
});

test("a defragmentation empties the value cache, and reports its size as garbage", async () => {
  const { machine } = new TestMachine();
  machine.mvcc.cacheFetched({ main: 2, sub: 0, isTombstone: false }, new Uint8Array(4));
  const replica = { machine, store: { compact: () => Promise.resolve() } };
  const flusher = { flush: () => Promise.resolve(), flushForRequest: () => Promise.resolve() };
  const dropped = [];
  const collectDropped = (bytes) => dropped.push(bytes);
  await new Defragmenter({ replica, flusher, clock: new ManualClock(), logger: silentLogger, collectDropped }).run();
  expect([machine.mvcc.cacheBytes, dropped]).toEqual([0, [100]]);
});

/** Sets up a defragmenter with a real flusher. `compact` stands in for the store's compaction. */
function withFlusher(compact) {
  const [clock, stats] = [new ManualClock(), new NodeStats()];
  const replica = { machine: new TestMachine().machine, store: Object.assign(new MemoryStore(), { compact }) };
  const flusher = new StoreFlusher(replica, clock, expect.unreachable);
  return { stats, flusher, defragmenter: new Defragmenter({ replica, flusher, clock, stats, logger: silentLogger }) };
}

test.each([
  [false, "no-space"],
  [true, "stopped"],
])("a defragmentation that fills the disk fails only its request (the member stops: %s)", async (isStopping, fault) => {
  const { flusher, defragmenter } = withFlusher(async () => {
    if (isStopping) await flusher.stop();
    throw new DiskError("compact", "store", Object.assign(new Error("No space left on device"), { code: "ENOSPC" }));
  });
  await expect(defragmenter.run()).rejects.toMatchObject({ fault });
});

test("a defragmentation reports the bytes that it moves as its progress", async () => {
  const { stats, defragmenter } = withFlusher(async (onMoved) => [100, 50].forEach((bytes) => onMoved(bytes)));
  const reports = [];
  for (const step of ["begin", "add", "end"])
    vi.spyOn(stats.catchUp, step).mockImplementation((...values) => reports.push([step, ...values].join(" ")));
  await defragmenter.run();
  expect(reports).toEqual([
    "begin Defragmenting",
    "add Defragmenting 100",
    "add Defragmenting 50",
    "end Defragmenting",
  ]);
});

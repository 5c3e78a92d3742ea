import { beforeEach, describe, expect, test } from "vitest";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import type { StoreOperation } from "#/server/storage/backend/store.ts";
import type { Replica } from "#/server/member/data-dir/replica.ts";
import { storeLimits } from "#/server/lib/memory/limits.ts";
import { flushLimits } from "#/server/member/tasks/store/flush-limits.ts";
import { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

const nextIteration = (): Promise<unknown> => new Promise(setImmediate);

describe("the store flusher", () => {
  let clock: ManualClock;
  let testMachine: TestMachine;
  let store: MemoryStore;
  let writes: { readonly operations: readonly StoreOperation[]; readonly sync: boolean }[];
  let failures: unknown[];
  let flusher: StoreFlusher;

  beforeEach(() => {
    clock = new ManualClock();
    testMachine = new TestMachine();
    store = new MemoryStore();
    writes = [];
    failures = [];
    const write = store.write.bind(store);
    store.write = (operations, options) => {
      writes.push({ operations, sync: options.sync });
      return write(operations, options);
    };
    const replica: Replica = { machine: testMachine.machine, store, storeFolder: "", confState };
    flusher = new StoreFlusher(replica, clock, (error) => failures.push(error));
  });

  test("knows the position that the store has reached, and not that of a flush in progress", async () => {
    testMachine.put("a", "1");
    const flushing = flusher.flush();
    expect(flusher.flushedPosition).toBeUndefined();
    const position = await flushing;
    testMachine.put("a", "2");
    expect(flusher.flushedPosition).toBe(position);
  });

  test("knows the store's revision before its first flush, also after a snapshot has replaced the store", async () => {
    const [loaded, installed] = [new TestMachine(), new TestMachine()];
    loaded.put("a", "1");
    for (const key of ["a", "b"]) installed.put(key, "1");
    const replica = { machine: loaded.machine, store, storeFolder: "", confState };
    const started = new StoreFlusher(replica, clock, () => {});
    expect(started.flushedRevision).toBe(2);
    await started.runWithoutFlushing(async () => void (replica.machine = installed.machine));
    expect(started.flushedRevision).toBe(3);
  });

  test("writes applied changes after a short delay, in one synced batch", async () => {
    testMachine.put("a", "1");
    flusher.onApplied();
    testMachine.put("b", "2");
    flusher.onApplied();
    expect(writes).toHaveLength(0);
    clock.advance(500);
    await nextIteration();
    expect(writes).toHaveLength(1);
    expect(writes[0]?.sync).toBe(true);
    expect(flusher.flushedRevision).toBe(3);
    expect(testMachine.machine.buffer.bytes).toBe(0);
  });

  test("flushes immediately once enough data is buffered", async () => {
    testMachine.put("a", "x".repeat(600_000));
    flusher.onApplied();
    await nextIteration();
    expect(writes).toHaveLength(1);
  });

  function flusherWithLimits(intervalMs, rows) {
    const replica = { machine: testMachine.machine, store, storeFolder: "", confState };
    return new StoreFlusher(replica, clock, () => undefined, undefined, flushLimits(intervalMs, rows));
  }

  test("flushes after the configured interval", async () => {
    testMachine.put("a", "1");
    flusherWithLimits(2000, 0).onApplied();
    clock.advance(1999);
    await nextIteration();
    expect(writes).toHaveLength(0);
    clock.advance(1);
    await nextIteration();
    expect(writes).toHaveLength(1);
  });

  test("flushes at the configured number of rows, even beyond the default size", async () => {
    flusher = flusherWithLimits(0, 10);
    while (testMachine.machine.buffer.activeRows < 10) {
      flusher.onApplied();
      await nextIteration();
      expect(writes).toHaveLength(0);
      testMachine.put("a", "x".repeat(200_000));
    }
    flusher.onApplied();
    await nextIteration();
    expect(writes).toHaveLength(1);
  });

  test.each([
    { mib: 512, hasLimit: true, limitMib: 8 },
    { mib: 65_536, hasLimit: false, limitMib: 8 },
    { mib: 1024, hasLimit: true, limitMib: 16 },
  ])(
    "with $mib MiB of memory (limit: $hasLimit), the apply loop must wait once $limitMib MiB are buffered",
    ({ mib, hasLimit, limitMib }) => {
      const { maxBufferedBytes } = storeLimits(mib * 2 ** 20, hasLimit);
      const limits = { ...flushLimits(0, 0), maxBufferedBytes };
      const replica = { machine: testMachine.machine, store, storeFolder: "", confState };
      flusher = new StoreFlusher(replica, clock, () => undefined, undefined, limits);
      let puts = 0;
      for (; !flusher.isOverfull; puts++) testMachine.put("a", "x".repeat(2 ** 20));
      expect(puts).toBe(limitMib);
    },
  );

  test("keeps configured limits within the safe bounds", () => {
    expect(flushLimits(0, 0)).toMatchObject({ intervalMs: 500, rows: 2000, bytes: 512 * 1024 });
    expect(flushLimits(-5, -1)).toEqual(flushLimits(0, 0));
    expect(flushLimits(0.001, 1)).toMatchObject({ intervalMs: 1, rows: 1 });
    expect(flushLimits(3_600_000, 1e9)).toMatchObject({ intervalMs: 10_000, rows: 100_000, bytes: 16 * 1024 * 1024 });
  });

  test("returns the flushed index and term, with the configuration at that index", async () => {
    testMachine.put("a", "1");
    expect(await flusher.flush()).toEqual({ index: 1, term: 2, confState });
  });

  test("writes one batch at a time, each with the changes that were applied before it began", async () => {
    testMachine.put("a", "1");
    const first = flusher.flush();
    testMachine.put("a", "2");
    const second = flusher.flush();
    expect(writes).toHaveLength(1);
    expect((await first).index).toBe(1);
    expect((await second).index).toBe(2);
    expect(writes).toHaveLength(2);
  });

  test("starts no flush while the store is being replaced", async () => {
    const replacement = Promise.withResolvers<undefined>();
    const replacementFinished = flusher.runWithoutFlushing(() => replacement.promise);
    testMachine.put("a", "1");
    const flushed = flusher.flush();
    await nextIteration();
    expect(writes).toHaveLength(0);
    replacement.resolve(undefined);
    await replacementFinished;
    await flushed;
    expect(writes).toHaveLength(1);
  });

  test("reports a full disk, and counts none of the batch as written", async () => {
    const diskFullError = new DiskError(
      "write",
      "/data/member/store-0",
      Object.assign(new Error("full"), { code: "ENOSPC" }),
    );
    store.write = () => Promise.reject(diskFullError);
    testMachine.put("a", "1");
    flusher.onApplied();
    clock.advance(500);
    await nextIteration();
    expect(failures).toEqual([diskFullError]);
    expect(flusher.flushedRevision).toBe(1);
  });

  test("flushes one last time when it stops", async () => {
    testMachine.put("a", "1");
    flusher.onApplied();
    await flusher.stop();
    expect(writes).toHaveLength(1);
    clock.advance(1000);
    await nextIteration();
    expect(writes).toHaveLength(1);
  });

  test("does not write to the store after it has stopped, and refuses a request that needs a flush", async () => {
    await flusher.stop();
    testMachine.put("a", "1");
    flusher.onApplied();
    clock.advance(1000);
    await expect(flusher.flushForRequest()).rejects.toMatchObject({ fault: "stopped" });
    await nextIteration();
    expect(writes).toHaveLength(1);
  });

  test("lets a snapshot replace the store only after the running flush has finished", async () => {
    const written = Promise.withResolvers<void>();
    store.write = () => written.promise;
    testMachine.put("a", "1");
    const flushed = flusher.flush();
    const revisionsAtTask = [];
    const replaced = flusher.runWithoutFlushing(async () => void revisionsAtTask.push(flusher.flushedRevision));
    await nextIteration();
    written.resolve();
    await Promise.all([flushed, replaced]);
    expect(revisionsAtTask).toEqual([2]);
  });
});

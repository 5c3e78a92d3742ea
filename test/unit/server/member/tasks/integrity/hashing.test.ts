import { expect, test } from "vitest";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { ScanAbortedError } from "#/server/storage/backend/scan-aborted-error.ts";
import type { CompactionJob } from "#/server/state/mvcc/mvcc.ts";
import type { HashKvResult } from "#/server/state/mvcc/hash.ts";
import { Hashing, type HashingOptions } from "#/server/member/tasks/integrity/hashing.ts";
import { Pins } from "#/server/lib/base/pins.ts";
import { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";
import { StoreMachine } from "#/test/unit/server/storage/value-files/store-machine.ts";
import { bucketRange } from "#/server/storage/backend/buckets.ts";
import { forEachRow } from "#/server/storage/backend/read-ahead.ts";
import { HashKv, KeepSet } from "#/server/state/mvcc/hash.ts";

const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("HashKV at the revision of a running compaction waits for the hash that the compaction caches", async () => {
  const compactionHash: HashKvResult = { revision: 5, compactRevision: 0, hash: 42 };
  const jobs: readonly CompactionJob[] = [{ revision: 5, previousRevision: 0, isResumed: false }];
  let cached: HashKvResult | undefined;
  const mvcc = { compactionJobs: jobs, cachedHash: () => cached };
  const hashing = new Hashing({ replica: { machine: { mvcc } } } as unknown as HashingOptions);
  let result: HashKvResult | undefined;
  void hashing.hashKv(5).then((hash) => {
    result = hash;
  });
  await nextIteration();
  hashing.onCompactionHashed();
  await nextIteration();
  expect(result).toBeUndefined();
  cached = compactionHash;
  hashing.onCompactionHashed();
  await nextIteration();
  expect(result).toBe(compactionHash);
});

test("a hash is recomputed from the start if its scan is aborted", async () => {
  const member = new TestMachine();
  for (let i = 0; i < 10; i++) member.put(`k${String(i)}`, "v".repeat(100_000));
  const clock = new ManualClock();
  const store = new MemoryStore();
  const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const replica = { machine: member.machine, store, storeFolder: "", confState };
  const flusher = new StoreFlusher(replica, clock, (error) => {
    throw error;
  });
  const workQueue = new WorkQueue(clock, SLICED_WORK);
  const hashing = new Hashing({ replica, flusher, pins: new Pins(), scanPins: new Pins(), workQueue });
  const expected = await hashing.hash();
  const scan = store.scan.bind(store);
  let slices = 0;
  store.scan = (range) => {
    const originalScan = scan(range);
    return {
      ...originalScan,
      next: (limit) => (++slices === 2 ? Promise.reject(new ScanAbortedError()) : originalScan.next(limit)),
    };
  };
  expect([await hashing.hash(), slices > 2]).toEqual([expected, true]);
  const context = { isCancelled: true };
  await expect(hashing.hashKv(0, context)).rejects.toThrow("canceled");
  await expect(hashing.hash(context)).rejects.toThrow("canceled");
});

test("HashKV and a compaction's hash equal the hash of the records, without reading a value file", async () => {
  const member = new TestMachine();
  for (let i = 0; i < 30; i++) member.put(`k${String(i % 7)}`, String(i).repeat(10 * i));
  const machine = new StoreMachine();
  const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const replica = { machine: member.machine, store: await machine.open(), storeFolder: "", confState };
  const clock = new ManualClock();
  const flusher = new StoreFlusher(replica, clock, () => undefined);
  const workQueue = new WorkQueue(clock, SLICED_WORK);
  const hashing = new Hashing({ replica, flusher, pins: new Pins(), scanPins: new Pins(), workQueue });
  await flusher.flush();
  const hash = new HashKv({ revision: 25, compactRevision: -1, keep: new KeepSet(-1) });
  await forEachRow(replica.store, bucketRange("key"), ([key, record]) => hash.row(key.subarray(1), record));
  const expected = hash.result();
  expect(machine.valueFiles().size).toBeGreaterThan(0);
  for (const path of machine.valueFiles().keys()) await (await machine.disk.open(path, "existing")).truncate(0);
  expect(await hashing.compactionHash({ revision: 25, compactRevision: -1 })).toEqual(expected);
  expect(await hashing.hashKv(25)).toEqual(expected);
});

test("HashKV uses the new state's index, not the old one's, if a snapshot is installed while it waits", async () => {
  const [oldMember, newMember] = [new TestMachine(), new TestMachine()];
  for (const member of [oldMember, newMember]) for (let i = 0; i < 10; i++) member.put("k", String(i));
  newMember.compact(10);
  const clock = new ManualClock();
  const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const replica = { machine: oldMember.machine, store: new MemoryStore(), storeFolder: "", confState };
  const flusher = new StoreFlusher(replica, clock, () => undefined);
  const hashing = new Hashing({
    replica,
    flusher,
    pins: new Pins(),
    scanPins: new Pins(),
    workQueue: new WorkQueue(clock, SLICED_WORK),
  });
  const installed = flusher.runWithoutFlushing(async () => {
    await nextIteration();
    Object.assign(replica, { machine: newMember.machine, store: new MemoryStore() });
  });
  await expect(hashing.hashKv(5)).rejects.toThrow("compacted");
  await installed;
});

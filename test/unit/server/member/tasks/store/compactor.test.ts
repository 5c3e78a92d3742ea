import { expect, test, vi } from "vitest";
import { usableSavedIndex } from "#/server/storage/backend/saved-index.ts";
import { NO_KNOWN_DAMAGE } from "#/server/lib/ports/known-damage.ts";
import { IndexSaver } from "#/server/member/tasks/store/index-saver.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { Compactor } from "#/server/member/tasks/store/compactor.ts";
import { Hashing } from "#/server/member/tasks/integrity/hashing.ts";
import { Pins } from "#/server/lib/base/pins.ts";
import { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";

const CONF_STATE = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

function machineAt(revision: number): TestMachine {
  const testMachine = new TestMachine();
  for (let at = 2; at <= revision; at++) testMachine.put("a", String(at));
  return testMachine;
}

/**
 * Sets up a compactor. A read in progress holds a pin in `pins`, and a snapshot that is being read holds one in
 * `views`. A pin can delay a compaction until it is released.
 */
function setUp(minRecords = Infinity) {
  const clock = new ManualClock();
  const failures: unknown[] = [];
  const onFailure = (error: unknown): void => void failures.push(error);
  const replica = { machine: machineAt(100).machine, store: new MemoryStore(), storeFolder: "", confState: CONF_STATE };
  const [pins, scanPins, workQueue] = [new Pins(), new Pins(), new WorkQueue(clock, SLICED_WORK)];
  const flusher = new StoreFlusher(replica, clock, onFailure);
  const hashing = new Hashing({ replica, flusher, pins, scanPins, workQueue });
  const logger = { info: () => undefined } as never;
  const limits = { batchLimit: 1000, pauseMs: 1 };
  const knownDamage = NO_KNOWN_DAMAGE;
  const indexSaver = new IndexSaver({ replica, flusher, workQueue, clock, logger, minRecords, knownDamage, onFailure });
  const compactor = new Compactor({
    replica,
    flusher,
    pins,
    scanPins,
    hashing,
    indexSaver,
    workQueue,
    clock,
    logger,
    ...limits,
    onFailure,
  });
  const runIterations = async (): Promise<void> => {
    for (let iteration = 0; iteration < 50; iteration++) {
      clock.advance(1);
      await new Promise(setImmediate);
    }
  };
  return { replica, flusher, pins, views: scanPins, hashing, compactor, failures, runIterations };
}

test("a compaction waits for a read from the preceding entry, even if that read pins the store one microtask later", async () => {
  const { replica, pins, compactor, runIterations } = setUp();
  const { mvcc } = replica.machine;
  mvcc.scheduleCompaction(50);
  compactor.start();
  await Promise.resolve();
  const unpin = pins.pin();
  await runIterations();
  expect(mvcc.compactionJobs).toHaveLength(1);
  unpin();
  await runIterations();
  expect(mvcc.compactionJobs).toHaveLength(0);
});

test("a compaction that is waiting for a read is dropped if a snapshot installs a state that is compacted further", async () => {
  const { replica, pins, compactor, failures, runIterations } = setUp();
  const unpin = pins.pin();
  replica.machine.mvcc.scheduleCompaction(50);
  compactor.start();
  await new Promise(setImmediate);
  const newerMachine = machineAt(200);
  newerMachine.compact(80);
  replica.machine = newerMachine.machine;
  unpin();
  await runIterations();
  expect(failures).toEqual([]);
});

test("a caller that waits for one compaction does not wait for later ones", async () => {
  const { replica, pins, compactor, runIterations } = setUp();
  const { mvcc } = replica.machine;
  for (const revision of [30, 60]) mvcc.scheduleCompaction(revision);
  compactor.start();
  const remainingJobs = compactor.waitUntilFinished(30).then(() => {
    pins.pin();
    return mvcc.compactionJobs.map(({ revision }) => revision);
  });
  await runIterations();
  expect(await remainingJobs).toEqual([60]);
});

test("HashKV stops waiting for a queued compaction when a snapshot supersedes the compaction before it", async () => {
  const { replica, hashing, compactor, runIterations } = setUp();
  const { mvcc } = replica.machine;
  for (const revision of [30, 60]) mvcc.scheduleCompaction(revision);
  const newerMachine = machineAt(200);
  newerMachine.compact(80);
  const deleteRows = mvcc.deleteRows.bind(mvcc);
  mvcc.deleteRows = (rows) => {
    deleteRows(rows);
    queueMicrotask(() => queueMicrotask(() => (replica.machine = newerMachine.machine)));
  };
  compactor.start();
  let hashError: unknown;
  hashing.hashKv(60).catch((error: unknown) => (hashError = error));
  await runIterations();
  expect(hashError).toMatchObject({ fault: "compacted" });
});

test.each([
  ["a few rows does not wait", 10, 0],
  ["more than 16 MiB waits", 1_000_000, 1],
])("a compaction that deletes %s for a snapshot that is being read", async (_, valueBytes, waitingJobs) => {
  const { replica, views, compactor, runIterations } = setUp();
  const testMachine = new TestMachine();
  for (let at = 0; at < 20; at++) testMachine.put("a", "v".repeat(valueBytes));
  replica.machine = testMachine.machine;
  const { mvcc } = testMachine.machine;
  const unpin = views.pin();
  mvcc.scheduleCompaction(mvcc.currentRevision);
  compactor.start();
  for (let round = 0; round < 5; round++) await runIterations();
  expect(mvcc.compactionJobs).toHaveLength(waitingJobs);
  unpin();
  await runIterations();
  expect(mvcc.compactionJobs).toHaveLength(0);
});

test.each([
  ["in small slices", () => undefined, 100],
  ["at full speed if a caller waits for it", ({ compactor }) => void compactor.waitUntilFinished(601), 300],
  ["at full speed if the next one is queued", ({ replica }) => replica.machine.mvcc.scheduleCompaction(602), 300],
])("a compaction drops its rows %s", async (_, act, largestSlice) => {
  const setup = setUp();
  const testMachine = new TestMachine();
  for (let at = 0; at <= 600; at++) testMachine.put(`key${String(at % 300)}`, "v");
  setup.replica.machine = testMachine.machine;
  const { mvcc } = testMachine.machine;
  const deleteRows = vi.spyOn(mvcc, "deleteRows");
  mvcc.scheduleCompaction(601);
  act(setup);
  setup.compactor.start();
  await setup.runIterations();
  expect(mvcc.compactionJobs).toHaveLength(0);
  expect(Math.max(...deleteRows.mock.calls.map(([rows]) => rows.length))).toBe(largestSlice);
});

test("a start after a compaction finds a usable saved index, unless the store is too small for one", async () => {
  const { records } = setUp().replica.machine.mvcc;
  for (const minRecords of [10 * records, 10 * records + 1]) {
    const { replica, flusher, compactor, runIterations } = setUp(minRecords);
    replica.machine.mvcc.scheduleCompaction(50);
    compactor.start();
    await runIterations();
    await flusher.flush();
    expect(replica.machine.mvcc.compactionJobs).toEqual([]);
    expect((await usableSavedIndex(replica.store)) !== undefined).toBe(minRecords === 10 * records);
  }
});

test("a caller does not wait for a compaction that has finished, although a later one is blocked", async () => {
  const { replica, pins, compactor, runIterations } = setUp();
  const { mvcc } = replica.machine;
  mvcc.scheduleCompaction(30);
  compactor.start();
  await runIterations();
  pins.pin();
  mvcc.scheduleCompaction(60);
  compactor.start();
  await compactor.waitUntilFinished(30);
  expect(mvcc.compactionJobs.map(({ revision }) => revision)).toEqual([60]);
});

test("a compaction deletes no more rows once a snapshot has replaced the state", async () => {
  const { replica, compactor, failures, runIterations } = setUp();
  const testMachine = new TestMachine();
  for (let at = 0; at <= 600; at++) testMachine.put(`key${String(at % 300)}`, "v");
  replica.machine = testMachine.machine;
  const { mvcc } = testMachine.machine;
  const deleteRows = vi.spyOn(mvcc, "deleteRows").mockImplementation(() => (replica.machine = machineAt(2).machine));
  mvcc.scheduleCompaction(601);
  compactor.start();
  await runIterations();
  expect([deleteRows.mock.calls.length, failures]).toEqual([1, []]);
});

test("a compaction waits for a flush between its batches while the write buffer is overfull", async () => {
  const { replica, flusher, compactor, runIterations } = setUp();
  replica.machine = machineAt(1200).machine;
  const { mvcc } = replica.machine;
  const flushed = Promise.withResolvers();
  vi.spyOn(flusher, "isOverfull", "get").mockReturnValue(true);
  const deleteRows = vi.spyOn(mvcc, "deleteRows");
  const flush = flusher.flush.bind(flusher);
  vi.spyOn(flusher, "flush").mockImplementation(() => (deleteRows.mock.calls.length > 0 ? flushed.promise : flush()));
  mvcc.scheduleCompaction(1200);
  compactor.start();
  await runIterations();
  expect([deleteRows.mock.calls.length > 0, mvcc.compactionJobs.length]).toEqual([true, 1]);
  flushed.resolve();
  await runIterations();
  expect(mvcc.compactionJobs).toHaveLength(0);
});

test("a compaction lets other work run between the slices of one batch", async () => {
  const { replica, compactor, runIterations } = setUp();
  const testMachine = new TestMachine();
  for (let at = 0; at < 1200; at++) testMachine.put(`key${String(at % 1100)}`, "v");
  replica.machine = testMachine.machine;
  const { mvcc } = testMachine.machine;
  const order = [];
  vi.spyOn(mvcc, "deleteRows").mockImplementation(() => {
    order.push("slice");
    setImmediate(() => order.push("other work"));
  });
  mvcc.scheduleCompaction(1200);
  compactor.start();
  await runIterations();
  expect(order.slice(0, 3)).toEqual(["slice", "other work", "slice"]);
});

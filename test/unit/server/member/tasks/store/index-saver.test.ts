import { expect, test, vi } from "vitest";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { ALL_BUCKETS } from "#/server/storage/backend/buckets.ts";
import { must } from "#/server/lib/base/assert.ts";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { StateMachine } from "#/server/state/apply/state-machine.ts";
import { IndexSaver } from "#/server/member/tasks/store/index-saver.ts";
import { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { loadStore } from "#/server/member/data-dir/store/load-store.ts";
import {
  pageKey,
  readSavedIndexHeader,
  usableSavedIndex,
  type SavedIndexHeader,
} from "#/server/storage/backend/saved-index.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { MACHINE_OPTIONS, TestMachine } from "#/test/support/storage/test-machine.ts";
import { NO_KNOWN_DAMAGE } from "#/server/lib/ports/known-damage.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const LEASES = [5n, 6n];

/**
 * Sets up a member with an in-memory store. The saver writes the key index to the store in pages, so that a restart
 * needs to read only the later records. It first saves the index after `minRecords` records.
 */
function setUp(minRecords: number, member = new TestMachine(), store = new MemoryStore()) {
  const clock = new ManualClock();
  const failures: unknown[] = [];
  const onFailure = (error: unknown): void => void failures.push(error);
  const replica = { machine: member.machine, store, storeFolder: "", confState };
  const flusher = new StoreFlusher(replica, clock, onFailure);
  const workQueue = new WorkQueue(clock, SLICED_WORK);
  const saver = new IndexSaver({
    knownDamage: NO_KNOWN_DAMAGE,
    replica,
    flusher,
    workQueue,
    clock,
    minRecords,
    onFailure,
    logger: silentLogger,
  });
  return { member, store, clock, flusher, saver, failures };
}

/** Returns everything that a state machine records about its keys. */
function contents({ mvcc, lessor, sizes }: StateMachine) {
  const keys: unknown[] = [];
  mvcc.index.scan({ from: "", to: undefined, isSingle: false }, Infinity, (history) => {
    keys.push([history.key, history.versionsBetween(0, Infinity), lessor.leaseOf(history.key)]);
  });
  const { currentRevision, compactRevision, keyCount } = mvcc;
  return { keys, keyCount, currentRevision, compactRevision, inUse: sizes.dbSizeInUse, dbSize: sizes.dbSize };
}

/** Returns the state machine that a restart would load from this store. */
async function loadFromStore(store: MemoryStore): Promise<StateMachine> {
  const rows = await store.scan({ from: new Uint8Array(), to: undefined }).next(Infinity);
  const copy = new MemoryStore();
  await copy.write(
    rows.map(([key, value]) => ({ key, value })),
    { sync: true },
  );
  const machine = new StateMachine(MACHINE_OPTIONS);
  await loadStore(copy, machine);
  return machine;
}

function applyRandomChange(member: TestMachine, random: Random): void {
  const key = `k${String(random.below(60))}`;
  const kind = random.below(20);
  if (kind < 13) member.put(key, "v".repeat(random.below(50)), [0n, ...LEASES][random.below(3)]);
  else if (kind < 17) member.delete(key, random.below(4) === 0 ? "k5" : "");
  else if (kind < 18) member.apply({ leaseRevoke: { ID: random.below(2) === 0 ? 5n : 6n } });
  else if (kind < 19) for (const ID of LEASES) member.apply({ leaseGrant: { ID, TTL: 60n } });
  else compact(member, 1 + random.below(member.machine.mvcc.currentRevision), random.below(3) > 0);
}

/** Applies a compaction. An unfinished one resumes with the next compaction, as it would after a restart. */
function compact(member: TestMachine, revision: number, isFinished: boolean): void {
  const { mvcc } = member.machine;
  member.apply({ compaction: { revision: BigInt(revision) } });
  for (const job of isFinished ? mvcc.compactionJobs : []) {
    for (const rows of mvcc.compactionSlices(job)) mvcc.deleteRows(rows);
    mvcc.finishCompaction(job);
  }
}

test.each(Array.from({ length: 40 }, (_, seed) => seed))(
  "a restart rebuilds the same state from the saved index and the later records (seed %d)",
  async (seed) => {
    const random = seededRandom(seed);
    const { member, store, clock, flusher, saver, failures } = setUp(20);
    let savedIndexStarts = 0;
    for (let step = 0; step < 400; step++) {
      applyRandomChange(member, random);
      saver.saveIfDue();
      if (seed % 2 === 1 && member.machine.mvcc.compactionJobs.length > 0) void saver.saveBeforeCompaction(() => true);
      if (random.below(5) === 0) await new Promise(setImmediate);
      if (random.below(10) === 0) clock.advance(20_000);
      if (random.below(40) > 0) continue;
      await flusher.flush();
      expect(contents(await loadFromStore(store)), `step ${String(step)}`).toEqual(contents(member.machine));
      if (await usableSavedIndex(store)) savedIndexStarts++;
    }
    expect(failures).toEqual([]);
    expect(savedIndexStarts).toBeGreaterThan(0);
  },
);

type Fixture = ReturnType<typeof setUp>;

/** Gives the saver time to finish its work, and returns the saved index's header record, which describes its pages. */
async function runSaver({ store, clock, saver }: Fixture): Promise<SavedIndexHeader | undefined> {
  saver.saveIfDue();
  for (let iteration = 0; iteration < 5; iteration++) {
    clock.advance(3000);
    await new Promise(setImmediate);
  }
  return readSavedIndexHeader(store);
}

function putKeys({ member }: Fixture, count: number, lease = 0n): void {
  for (let i = 0; i < count; i++) member.put(`k${String(i)}`, "", lease);
}

test("new records are appended to the saved index, one page per batch", async () => {
  const fixture = setUp(100);
  const saved = new Map<number, string>();
  for (let i = 0; i < 200; i++) {
    fixture.member.put(`k${String(i)}`, "");
    const head = await runSaver(fixture);
    if (head) saved.set(head.revision, `${String(head.pages)} in place ${String(head.place)}`);
  }
  expect([...saved]).toEqual([101, 126, 151, 176, 201].map((revision, at) => [revision, `${at + 1} in place 0`]));
});

test.each([
  { minRecords: 100, afterMs: 239_999, revision: 31 },
  { minRecords: 100, afterMs: 240_000, revision: 61 },
  { minRecords: 30, afterMs: 9999, revision: 31 },
  { minRecords: 30, afterMs: 10_000, revision: 61 },
])(
  "a small index is saved before fewer compactions: $minRecords, $afterMs ms",
  async ({ minRecords, afterMs, revision }) => {
    const fixture = setUp(minRecords);
    for (const pauseMs of [0, afterMs]) {
      putKeys(fixture, 30);
      fixture.clock.advance(pauseMs);
      const saved = fixture.saver.saveBeforeCompaction(() => true).then(() => true);
      while (!(await Promise.race([saved, new Promise(setImmediate)]))) fixture.clock.advance(0);
    }
    expect((await readSavedIndexHeader(fixture.store))?.revision).toBe(revision);
  },
);

test("a large index that grows is saved in full after each quarter, so that a start loads most of it in order", async () => {
  const fixture = setUp(10);
  const fullSaves: number[] = [];
  for (let keys = 1; keys <= 170; keys++) {
    fixture.member.put(`k${String(keys)}`, "");
    const head = await runSaver(fixture);
    if (head?.pages === 1 && head.revision === keys + 1) fullSaves.push(keys);
  }
  // These are the first saves beyond 100, 125 and 156.25 records.
  expect(fullSaves).toEqual([10, 102, 126, 162]);
});

test("a key that a later page detaches from its lease has no lease after a restart", async () => {
  const fixture = setUp(100);
  fixture.member.apply({ leaseGrant: { ID: 5n, TTL: 60n } });
  putKeys(fixture, 100, 5n);
  await runSaver(fixture);
  putKeys(fixture, 50);
  expect(await runSaver(fixture)).toMatchObject({ pages: 2, place: 0 });
  expect(contents(await loadFromStore(fixture.store))).toEqual(contents(fixture.member.machine));
});

test("a restart during a large lease revocation finds all keys still attached, and the index is saved afterwards", async () => {
  const fixture = setUp(100);
  const { member, store, flusher } = fixture;
  member.apply({ leaseGrant: { ID: 5n, TTL: 60n } });
  putKeys(fixture, 3000, 5n);
  await flusher.flush();
  const finish = member.applyUntilLeaseChanges({ leaseRevoke: { ID: 5n } });
  await runSaver(fixture);
  expect((await loadFromStore(store)).lessor.attachedKeys(5n)).toHaveLength(3000);
  finish();
  expect(await runSaver(fixture)).toBeDefined();
  expect(contents(await loadFromStore(store))).toEqual(contents(member.machine));
});

test("the saved index stays bounded when compactions lag behind it", async () => {
  const fixture = setUp(100);
  let revision = 0;
  for (let round = 0; round < 20; round++) {
    if (revision > 0) compact(fixture.member, revision, true);
    putKeys(fixture, 100);
    const head = must(await runSaver(fixture));
    expect(head.records).toBeLessThanOrEqual(300);
    expect(head.revision).toBeGreaterThan(revision);
    revision = head.revision;
  }
  expect(contents(await loadFromStore(fixture.store))).toEqual(contents(fixture.member.machine));
});

test("the saver waits before it rewrites the index after a compaction, but not before it appends", async () => {
  const fixture = setUp(100);
  const savedRevisionWithoutDelay = async (): Promise<number | undefined> => {
    fixture.saver.saveIfDue();
    for (let iteration = 0; iteration < 5; iteration++) {
      fixture.clock.advance(100);
      await new Promise(setImmediate);
    }
    return (await readSavedIndexHeader(fixture.store))?.revision;
  };
  putKeys(fixture, 100);
  expect(await savedRevisionWithoutDelay()).toBe(101);
  putKeys(fixture, 50);
  expect(await savedRevisionWithoutDelay()).toBe(151);
  putKeys(fixture, 50);
  compact(fixture.member, 201, true);
  expect(await savedRevisionWithoutDelay()).toBe(151);
  fixture.clock.advance(10_000);
  expect(await savedRevisionWithoutDelay()).toBe(201);
});

test("the saved index stays usable through Kubernetes' compactions, although too few records are new for a save", async () => {
  const fixture = setUp(1000);
  const { member, store, flusher, saver } = fixture;
  const { mvcc } = member.machine;
  const expectQuickStart = async (): Promise<void> => {
    await flusher.flush();
    expect(await usableSavedIndex(store)).toMatchObject({ place: 0 });
    expect(contents(await loadFromStore(store))).toEqual(contents(member.machine));
  };
  putKeys(fixture, 1000);
  await runSaver(fixture);
  for (let round = 0; round < 5; round++) {
    const revision = mvcc.currentRevision;
    fixture.clock.advance(300_000);
    putKeys(fixture, 10);
    member.delete(`k${String(100 + round)}`);
    compact(member, revision, false);
    await expectQuickStart();
    await saver.saveBeforeCompaction(() => true);
    compact(member, revision, true);
    await expectQuickStart();
  }
});

test.each([
  { gapMs: 9999, revision: 101 },
  { gapMs: 10_000, revision: 102 },
])("a compaction $gapMs ms after another leaves the index saved at $revision", async ({ gapMs, revision }) => {
  const fixture = setUp(100);
  for (const keys of [100, 1]) {
    putKeys(fixture, keys);
    await fixture.saver.saveBeforeCompaction(() => true);
    fixture.clock.advance(gapMs);
  }
  expect(await readSavedIndexHeader(fixture.store)).toMatchObject({ revision });
});

test("saved versions that have since been compacted do not count against the quota after a restart", async () => {
  const fixture = setUp(100);
  const { member, store, flusher } = fixture;
  putKeys(fixture, 1000);
  for (let round = 0; round < 5; round++) {
    for (let i = 0; i < 40; i++) member.put("hot", "v".repeat(10_000));
    const head = must(await runSaver(fixture));
    compact(member, head.revision, true);
  }
  await flusher.flush();
  expect(await usableSavedIndex(store)).toMatchObject({ pages: 5 });
  expect(contents(await loadFromStore(store))).toEqual(contents(member.machine));
});

test("a load can do without a saved index whose pages are damaged", async () => {
  const { member, store, clock, flusher, saver } = setUp(1);
  member.put("key", "value");
  saver.saveIfDue();
  while (!(await usableSavedIndex(store))) {
    clock.advance(1000);
    await new Promise(setImmediate);
  }
  await flusher.stop();
  const scan = store.scan.bind(store);
  store.scan = (range) => {
    if (Buffer.compare(range.from, pageKey(0, 0)) === 0)
      throw new DamageError("scan", { file: "1.ldb", reason: "bad" });
    return scan(range);
  };
  const machine = new StateMachine(MACHINE_OPTIONS);
  await expect(loadStore(store, new StateMachine(MACHINE_OPTIONS))).rejects.toThrow(DamageError);
  await loadStore(store, machine, { usesSavedIndex: false });
  expect([machine.mvcc.savedRevision, machine.mvcc.keyCount]).toEqual([0, 1]);
});

test("a key whose deletion an interrupted compaction has removed does not come back from the saved index", async () => {
  const before = setUp(100);
  const { member, store } = before;
  putKeys(before, 100);
  await runSaver(before);
  member.delete("k0", "");
  for (let count = 0; count < 300; count++) member.put(`later${String(count)}`, "");
  const { mvcc } = member.machine;
  compact(member, mvcc.currentRevision, false);
  for (const rows of mvcc.compactionSlices(must(mvcc.compactionJobs[0]))) mvcc.deleteRows(rows);
  await before.flusher.flush();

  const restarted = new TestMachine({}, await store.scan(ALL_BUCKETS).next(Infinity));
  expect(restarted.machine.mvcc.compactionJobs).toMatchObject([{ isResumed: true }]);
  await setUp(100, restarted, store).saver.saveBeforeCompaction(() => true);
  expect((await loadFromStore(store)).mvcc.index.get("k0")?.isAlive).toBeUndefined();
});

test.each([
  ["is only scheduled", false, 103],
  ["has begun to drop versions", true, undefined],
])("the index is saved beside a compaction only if that is yet to begin: it %s", async (_, hasBegun, revision) => {
  const fixture = setUp(50);
  const { member, store, saver } = fixture;
  const { mvcc } = member.machine;
  putKeys(fixture, 100);
  putKeys(fixture, 2);
  compact(member, 103, false);
  if (hasBegun) mvcc.compactionSlices(mvcc.compactionJobs[0], () => 1).next();
  await saver.saveBeforeCompaction(() => true);
  expect((await readSavedIndexHeader(store))?.revision).toBe(revision);
});

test.each([
  ["it writes its pages", ({ store }) => [store, "hasFreeSpace"]],
  ["it waits for the flush", ({ flusher }) => [flusher, "flush"]],
])("a save is abandoned if a compaction drops versions while %s", async (_, stepOf) => {
  const fixture = setUp(50);
  putKeys(fixture, 100);
  fixture.member.delete("k0");
  vi.spyOn(...stepOf(fixture)).mockImplementationOnce(async () => {
    compact(fixture.member, 102, true);
    return true;
  });
  await fixture.saver.saveBeforeCompaction(() => true);
  expect([await readSavedIndexHeader(fixture.store), fixture.failures]).toEqual([undefined, []]);
});

test.each([
  [101, "extended", { place: 0, pages: 2 }],
  [102, "replaced", { place: 1, pages: 1 }],
])("after a compaction to revision %i, an index that was saved at 101 is %s", async (revision, _, expected) => {
  const fixture = setUp(50);
  const { member, store, saver } = fixture;
  putKeys(fixture, 100);
  await runSaver(fixture);
  member.delete("k0");
  member.put("later", "");
  compact(member, revision, true);
  await saver.saveBeforeCompaction(() => true);
  expect(await usableSavedIndex(store)).toMatchObject({ ...expected, revision: 103 });
  expect(contents(await loadFromStore(store))).toEqual(contents(member.machine));
});

test.each([
  ["an I/O error is fatal, and ends all saving", new Error("I/O error"), true],
  ["damage only postpones the save", new DamageError("read", { file: "1.ldb", reason: "bad" }), false],
])("during a save, %s", async (_, error, isFatal) => {
  const fixture = setUp(50);
  putKeys(fixture, 100);
  vi.spyOn(fixture.store, "write").mockRejectedValueOnce(error);
  expect(await runSaver(fixture)).toBeUndefined();
  expect((await runSaver(fixture))?.revision).toBe(isFatal ? undefined : 101);
  expect(fixture.failures).toEqual(isFatal ? [error] : []);
});

import { describe, expect, test } from "vitest";
import { byteString } from "#/server/lib/base/byte-string.ts";
import { crc32c } from "#/server/lib/base/crc32c.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { ALL_BUCKETS, bucketKey, keyAfter, POINTER_ROWS_PREFIX } from "#/server/storage/backend/buckets.ts";
import { rowKey } from "#/server/storage/backend/revision.ts";
import { pointerRowKey } from "#/server/storage/value-files/pointer-row.ts";
import { searchSize, TEST_SEED } from "#/test/support/harness/test-seed.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import {
  FOLDER,
  LIMITS,
  put,
  readAll,
  record,
  recordKey,
  RECORDS,
  remove,
  revisionsUpTo,
  settle,
  StoreMachine,
} from "./store-machine.ts";

const SYNC = { sync: true };
const SMALL_ROWS = { limits: { ...LIMITS, rowPointers: 4, cachedRows: 2 } };
const POINTER_ROWS = { from: Uint8Array.of(POINTER_ROWS_PREFIX), to: undefined };
const asText = (rows) => rows.map((row) => row.map(byteString));

/** Returns a batch like a member's: new records, deletions of stored and of missing ones, and rows of other buckets. */
function randomBatch({ below }, stored, clock) {
  const operations = [];
  for (let count = below(4); count > 0; count--) {
    clock.main += [1, 1, 500, 2 ** 33][below(4)];
    for (let sub = 0, subs = [1, 1, 2, 11][below(4)]; sub < subs; sub++) {
      const key = rowKey({ main: clock.main, sub, isTombstone: below(5) === 0 });
      operations.push({ key, value: record((clock.main % 1000) + sub, [0, 7, 60, 900][below(4)]) });
    }
  }
  const share = [0, 1, 5, 9][below(4)];
  for (const [key] of stored) if (below(10) < share) operations.push({ key, value: undefined, isStored: true });
  operations.push({ key: recordKey(1), value: undefined });
  const other = bucketKey(["auth", "lease"][below(2)], Uint8Array.of(below(3)));
  return [...operations, { key: other, value: record(below(9), 5) }];
}

const deletions = (...revisions) => revisions.map((revision) => ({ key: recordKey(revision), isStored: true }));

test(`a store equals its model through writes, collections and restarts, and so does each older scan (seed ${TEST_SEED})`, async () => {
  for (let run = 0; run < searchSize(100); run++) {
    const random = seededRandom(TEST_SEED * 1000 + run);
    const [machine, model, clock, written] = [new StoreMachine(), new MemoryStore(), { main: 1 }, [recordKey(1)]];
    let store = await machine.open(SMALL_ROWS);
    for (let step = 0; step < 25; step++) {
      const [scan, before] = [store.scan(ALL_BUCKETS), await readAll(model.scan(ALL_BUCKETS))];
      const batch = randomBatch(random, await readAll(model.scan(RECORDS)), clock);
      written.push(...batch.map(({ key }) => key));
      await Promise.all([store.write(batch, SYNC), model.write(batch, SYNC)]);
      if (random.below(6) === 0) await store.compact();
      await settle();
      expect(asText(await readAll(scan)), `run ${run}`).toEqual(asText(before));
      if (random.below(5) === 0) store = await store.close().then(() => machine.open(SMALL_ROWS));
      const keys = Array.from({ length: 12 }, () => written[random.below(written.length)]);
      expect(await store.getMany(keys), `run ${run}`).toEqual(await model.getMany(keys));
      const [from, to] = [keys[0], keyAfter(keys[1])].toSorted((a, b) => Buffer.compare(a, b));
      expect(asText(await readAll(store.scan({ from, to })))).toEqual(asText(await readAll(model.scan({ from, to }))));
    }
    await store.compact();
    const records = await readAll(model.scan(RECORDS));
    expect([machine.valueBytes(), machine.failures]).toEqual([
      records.reduce((sum, [, { length }]) => sum + length, 0),
      [],
    ]);
    const pointers = (await Array.fromAsync(store.pointers(RECORDS))).flatMap((batch) =>
      Array.from({ length: batch.count }, (_, at) => [rowKey(batch.revision(at)), batch.crc(at)]),
    );
    expect(pointers).toEqual(records.map(([key, value]) => [key, crc32c(value)]));
  }
});

test.each([
  ["ascending", (revisions) => revisions],
  ["descending", (revisions) => revisions.toReversed()],
])("the number of rows follows the number of records, through single writes and %s deletions", async (_, order) => {
  const machine = new StoreMachine();
  const store = await machine.open({ limits: { ...LIMITS, rowPointers: 10 }, onFailure: undefined });
  for (const revision of revisionsUpTo(500)) await put(store, [revision], 5);
  expect(await readAll(machine.rows.scan(POINTER_ROWS))).toHaveLength(50);
  for (const revision of order(revisionsUpTo(500))) if (revision % 25 > 0) await remove(store, [revision]);
  expect((await readAll(machine.rows.scan(POINTER_ROWS))).length).toBeLessThanOrEqual(4);
});

test("a row is read once while the cache holds it, and a scan does not evict it", async () => {
  const machine = new StoreMachine();
  await put(await machine.open(SMALL_ROWS), revisionsUpTo(40));
  const store = await machine.open(SMALL_ROWS);
  let lookups = 0;
  machine.beforeIo = (operation) => void (lookups += Number(operation === "get"));
  const countLookups = async (...revisions) => {
    lookups = 0;
    await store.getMany(revisions.map(recordKey));
    return lookups;
  };
  expect([await countLookups(1, 5), await countLookups(2, 8), await countLookups(41)]).toEqual([1, 0, 0]);
  await readAll(store.scan(RECORDS));
  expect([await countLookups(1), await countLookups(9), await countLookups(1)]).toEqual([0, 1, 1]);
});

test("a lookup finds its record although a batch replaces the row while it is read", async () => {
  const machine = new StoreMachine();
  await put(await machine.open(SMALL_ROWS), revisionsUpTo(8));
  const store = await machine.open(SMALL_ROWS);
  machine.beforeIo = async (operation) => {
    if (operation !== "get") return;
    machine.beforeIo = () => undefined;
    await remove(store, [1]);
  };
  expect([await store.getMany([recordKey(2)]), machine.failures]).toEqual([[record(2)], []]);
});

describe.each([
  ["changed", (row) => row.with(9, row[9] ^ 1)],
  ["missing", () => undefined],
  ["outdated", (_, older) => older],
])("a row of pointers that is %s", (_, damage) => {
  const KEY = pointerRowKey({ main: 5, sub: 0 });

  /** Opens a store with the records 1 to 24. The damaged row has the records 5 to 8, and `repair` puts it back. */
  async function damagedStore() {
    const machine = new StoreMachine();
    const first = await machine.open(SMALL_ROWS);
    await put(first, revisionsUpTo(7));
    const [older] = await machine.rows.getMany([KEY]);
    for (const revision of revisionsUpTo(24).slice(7)) await put(first, [revision]);
    const [intact] = await machine.rows.getMany([KEY]);
    await machine.rows.write([{ key: KEY, value: damage(intact, older) }], SYNC);
    const store = await machine.open(SMALL_ROWS);
    return { machine, store, repair: () => machine.rows.write([{ key: KEY, value: intact }], SYNC) };
  }

  test("fails only the reads of its own records, and a verification goes on behind it", async () => {
    const { machine, store } = await damagedStore();
    const finding = { file: FOLDER, reason: expect.stringContaining("row of pointers"), revision: 8, subRevision: 0 };
    await expect(store.getMany([recordKey(6)])).rejects.toMatchObject({ damage: finding });
    expect([await store.getMany([4, 9].map(recordKey)), machine.failures.length]).toEqual([[record(4), record(9)], 1]);
    const scan = store.scan(RECORDS);
    expect(await scan.next(Infinity)).toHaveLength(4);
    await expect(scan.next(Infinity)).rejects.toThrow(DamageError);
    scan.rewind(recordKey(9));
    expect(await readAll(scan)).toHaveLength(16);
    await expect(Array.fromAsync(store.pointers(RECORDS))).rejects.toThrow(DamageError);
    const steps = await Array.fromAsync(store.verify({ from: undefined, lastRevision: 24 }));
    expect([steps.flatMap((step) => step.damage), steps.at(-1).position.at]).toEqual([[finding], 24]);
  });

  test("does not bring back the records that were deleted before its repair", async () => {
    const { machine, store, repair } = await damagedStore();
    await remove(store, [4, 6, 9]);
    await repair();
    const reopened = await machine.open(SMALL_ROWS);
    expect(await reopened.getMany([5, 6, 7].map(recordKey))).toEqual([record(5), undefined, record(7)]);
    await remove(reopened, [7]);
    await reopened.compact();
    expect([(await readAll(reopened.scan(RECORDS))).length, machine.valueBytes()]).toEqual([20, 20 * 300]);
  });

  test("keeps only its own value files from being collected, and goes with its last record", async () => {
    const { machine, store } = await damagedStore();
    await store.write(deletions(1, 5, 6, 7, 20), SYNC);
    await store.compact();
    expect(machine.valueFiles().has(`${FOLDER}/000001.val`)).toBe(true);
    expect(machine.valueBytes()).toBeLessThan(24 * 300 + 3 * 300);
    await store.write(deletions(8), SYNC);
    await store.compact();
    expect([(await readAll(store.scan(RECORDS))).length, machine.valueFiles().has(`${FOLDER}/000001.val`)]).toEqual([
      18,
      false,
    ]);
  });
});

test("new records go to a new row if the last one cannot be read, and one bad sector fails no other row", async () => {
  const machine = new StoreMachine();
  await put(await machine.open(SMALL_ROWS), revisionsUpTo(6));
  const store = await machine.open(SMALL_ROWS);
  const getMany = machine.rows.getMany.bind(machine.rows);
  const failure = new DiskError("read", FOLDER, Object.assign(new Error("I/O error"), { code: "EIO" }));
  machine.rows.getMany = (keys) =>
    keys.some((key) => Buffer.compare(key, pointerRowKey({ main: 5, sub: 0 })) === 0)
      ? Promise.reject(failure)
      : getMany(keys);
  await store.write([{ key: recordKey(7), value: record(7) }, { key: recordKey(1) }], SYNC);
  await expect(store.getMany([recordKey(6)])).rejects.toBe(failure);
  expect(await store.getMany([1, 2, 7].map(recordKey))).toEqual([undefined, record(2), record(7)]);
});

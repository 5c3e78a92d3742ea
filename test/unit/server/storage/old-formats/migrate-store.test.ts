import { describe, expect, test } from "vitest";
import { byteString, bytesOf } from "#/server/lib/base/byte-string.ts";
import { crc32c } from "#/server/lib/base/crc32c.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { ALL_BUCKETS, bucketKey } from "#/server/storage/backend/buckets.ts";
import { pageKey, SAVED_INDEX_KEY } from "#/server/storage/backend/saved-index.ts";
import { recordRange } from "#/server/storage/backend/revision.ts";
import { encodePointer } from "#/server/storage/backend/value-pointer.ts";
import { canContinue, migrateStore } from "#/server/storage/old-formats/migrate-store.ts";
import { openOldStore } from "#/server/storage/old-formats/old-store.ts";
import { withoutDamagedBlocks } from "#/server/storage/old-formats/without-damaged-blocks.ts";
import { FileTable } from "#/server/storage/value-files/file-table.ts";
import { searchStride, TEST_SEED } from "#/test/support/harness/test-seed.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { OLD_FORMATS, withOldChecksums } from "#/test/support/storage/older-format.ts";
import {
  FOLDER,
  LIMITS,
  readAll,
  record,
  recordKey,
  RECORDS,
  revisionsUpTo,
  settle,
  StoreMachine,
} from "../value-files/store-machine.ts";

const SYNC = { sync: true };
const REVISIONS = revisionsUpTo(120);
const isLarge = (revision) => revision % 10 === 0;
const recordAt = (revision) => record(revision, isLarge(revision) ? 500 : 40);
const OLD_FILE = Buffer.concat(REVISIONS.filter(isLarge).map(recordAt));
const SAVED_INDEX = [SAVED_INDEX_KEY, pageKey(0, 0)].map((key) => ({ key, value: bytesOf("index") }));
const [USER, META] = ["authUsers", "meta"].map((bucket) => ({
  key: bucketKey(bucket, bytesOf("a")),
  value: bytesOf(bucket),
}));
const asText = (rows) => rows.map((row) => row.map(byteString));
const EXPECTED = asText([
  [USER.key, USER.value],
  ...REVISIONS.map((at) => [recordKey(at), recordAt(at)]),
  [META.key, META.value],
]);

/** Creates a store of an older format, in which every tenth record is in a value file. */
async function oldStore(format) {
  const stored = new MemoryStore();
  const rows = await withOldChecksums(stored, format);
  const table = new FileTable();
  table.grow(3, OLD_FILE.length);
  table.addLiveBytes(3, OLD_FILE.length);
  const records = REVISIONS.map((revision) => {
    const value = recordAt(revision);
    const pointer = { file: 3, offset: (revision / 10 - 1) * 500, length: 500, crc: crc32c(value) };
    return { key: recordKey(revision), value: isLarge(revision) ? encodePointer(pointer) : value };
  });
  await rows.write([...records, USER, META, ...SAVED_INDEX, ...table.takeChanges()], SYNC);
  // A scan returns few rows at a time, so that the migration has several batches.
  const scan = stored.scan.bind(stored);
  stored.scan = (range) => {
    const opened = scan(range);
    return { ...opened, next: (bytes) => opened.next(bytes, 10) };
  };
  return { rows, stored };
}

async function writeOldFile({ disk }) {
  const file = await disk.open(`${FOLDER}/000003.val`, "create");
  await file.write([OLD_FILE], 0);
  await file.datasync();
}

/** Migrates into the machine's store, and returns the reported progress. */
async function migrate(old, machine, options = {}) {
  const progress = [];
  const { rows, fileOptions } = await machine.openRows();
  await migrateStore(
    { ...old, shareFile: () => writeOldFile(machine) },
    rows,
    // The shared file is not full, so it would take more records.
    { ...fileOptions, limits: { ...fileOptions.limits, minFileBytes: 8000 }, ...options },
    {
      recordBytes: 12_000,
      listRecords: (from) =>
        REVISIONS.filter((main) => main > from.main || (main === from.main && from.sub === 0))
          .slice(0, 25)
          .map((main) => ({ main, sub: 0, isTombstone: false })),
      onProgress: (bytes) => progress.push(bytes),
    },
  );
  return progress;
}

const hasEnded = (work) => Promise.race([work.then(() => true), settle().then(() => false)]);

describe.each(OLD_FORMATS)("a store %s", (_, format) => {
  test("gives a tool its records, and keeps its format under the tool's writes", async () => {
    const [old, machine] = [await oldStore(format), new StoreMachine()];
    const { fileOptions } = await machine.openRows();
    await writeOldFile(machine);
    const tool = await openOldStore(old.rows, fileOptions);
    expect(asText(await readAll(tool.scan(ALL_BUCKETS)))).toEqual(EXPECTED);
    await tool.write([{ key: recordKey(121), value: record(121, 5000) }, { key: recordKey(10) }], SYNC);
    expect(await tool.getMany([10, 20, 121].map(recordKey))).toEqual([undefined, recordAt(20), record(121, 5000)]);
    expect(machine.valueBytes()).toBe(OLD_FILE.length);
  });

  test("lists the checksums of its records without their value file", async () => {
    const [old, { fileOptions }] = [await oldStore(format), await new StoreMachine().openRows()];
    const store = await openOldStore(old.rows, { ...fileOptions, onFailure: () => undefined });
    const listed = (await Array.fromAsync(store.pointers(recordRange(9, 11)))).flatMap((pointers) =>
      Array.from({ length: pointers.count }, (_unused, index) => [pointers.main(index), pointers.crc(index)]),
    );
    expect(listed).toEqual([9, 10, 11].map((revision) => [revision, crc32c(recordAt(revision))]));
  });

  test("is migrated without a change to it or to its value file, wherever the power fails", async () => {
    const old = await oldStore(format);
    const before = asText(await readAll(old.stored.scan({ from: Uint8Array.of(0) })));
    const random = seededRandom(TEST_SEED);
    let crashes = 0;
    for (let calls = 1, isFinished = false; !isFinished; calls += searchStride(), crashes++) {
      const machine = new StoreMachine();
      let remaining = calls;
      machine.beforeIo = () => (--remaining > 0 ? undefined : new Promise(() => {}));
      isFinished = await hasEnded(migrate(old, machine));
      machine.beforeIo = () => undefined;
      machine.cutPower(random);
      expect(await canContinue(old.rows, (await machine.openRows()).rows)).toBe(true);
      expect((await migrate(old, machine)).at(-1)).toBe(120 * 17 + 108 * 40 + 12 * 500);
      const store = await machine.open();
      expect(asText(await readAll(store.scan(ALL_BUCKETS)))).toEqual(EXPECTED);
      expect(await store.getMany(SAVED_INDEX.map(({ key }) => key))).toEqual(SAVED_INDEX.map(({ value }) => value));
      await store.compact();
      expect([machine.valueFiles().get(`${FOLDER}/000003.val`), machine.valueBytes()]).toEqual([6000, 6000 + 108 * 40]);
    }
    expect(crashes).toBeGreaterThan(30 / searchStride());
    expect(asText(await readAll(old.stored.scan({ from: Uint8Array.of(0) })))).toEqual(before);
  });
});

test("a migration ends although every attempt is killed after one batch", async () => {
  const [old, machine] = [await oldStore("unchecked"), new StoreMachine()];
  let attempts = 0;
  for (let isFinished = false; !isFinished && attempts < 20; attempts++) {
    let batches = 0;
    machine.beforeIo = (operation, path) =>
      path === "rows" && operation === "write" && ++batches > 1 ? new Promise(() => {}) : undefined;
    isFinished = await hasEnded(migrate(old, machine));
  }
  machine.beforeIo = () => undefined;
  expect([attempts > 3, attempts < 20]).toEqual([true, true]);
  expect(asText(await readAll((await machine.open()).scan(ALL_BUCKETS)))).toEqual(EXPECTED);
});

test("a migration cannot continue after a tool has changed the old store", async () => {
  const [old, machine] = [await oldStore("checked"), new StoreMachine()];
  await migrate(old, machine);
  await old.rows.write([{ ...META, value: bytesOf("changed") }], SYNC);
  expect(await canContinue(old.rows, machine.rows)).toBe(false);
});

test.each([
  ["before its first record", 5000, 0],
  ["before the disk is full", 15_000, 1],
])("a migration that lacks space stops %s", async (_, capacityBytes, minBatches) => {
  const [old, machine] = [await oldStore("unchecked"), new StoreMachine()];
  machine.capacityBytes = capacityBytes + (minBatches === 0 ? OLD_FILE.length : 1500);
  await expect(migrate(old, machine)).rejects.toMatchObject({ isFull: true });
  expect([machine.valueBytes() > OLD_FILE.length, machine.valueBytes() < machine.capacityBytes]).toEqual([
    minBatches > 0,
    true,
  ]);
});

test.each([
  [
    "a changed record",
    "checked",
    [33],
    async ({ stored }) => {
      const [row] = await stored.getMany([recordKey(33)]);
      await stored.write([{ key: recordKey(33), value: row.with(5, row[5] ^ 4) }], SYNC);
    },
  ],
  ["a hidden record", "checked", [40], ({ stored }) => stored.write([{ key: recordKey(40) }], SYNC)],
  [
    "a deleted record that has returned",
    "checked",
    [],
    async ({ stored, rows }) => {
      const key = recordKey(33).with(17, 1);
      await rows.write([{ key, value: record(1) }], SYNC);
      const [value] = await stored.getMany([key]);
      await rows.write([{ key }], SYNC);
      await stored.write([{ key, value }], SYNC);
    },
  ],
  [
    "a damaged block",
    "unchecked",
    [33, 34, 35],
    (old) => {
      const damage = { file: "5.ldb", reason: "bad block" };
      old.rows = old.stored = withoutDamagedBlocks(old.stored, [{ damage, first: recordKey(33), last: recordKey(35) }]);
    },
  ],
])("%s stays damaged, and costs no other", async (_, format, damaged, damage) => {
  const [old, machine] = [await oldStore(format), new StoreMachine()];
  await damage(old);
  await migrate(old, machine);
  const store = await machine.open();
  const read = (revision) =>
    store.getMany([recordKey(revision)]).then(
      ([value]) => value,
      (error) => error,
    );
  // A peer's copy must not be compared with a checksum that may itself be damaged.
  const error = expect.objectContaining({ damage: expect.anything(), expectedCrc: undefined });
  expect(await Promise.all(REVISIONS.map(read))).toEqual(
    REVISIONS.map((at) => (damaged.includes(at) ? error : recordAt(at))),
  );
  const steps = await Array.fromAsync(store.verify({ from: undefined, lastRevision: 120 }));
  expect(steps.flatMap((step) => step.damage).map(({ revision }) => revision)).toEqual(damaged);
  const hashed = await Array.fromAsync(store.pointers(RECORDS)).catch((failure) => failure);
  if (damaged.length > 0) expect(hashed).toBeInstanceOf(DamageError);
  else expect(hashed[0].count).toBe(120);
});

test("a damaged page of the saved index costs only that index", async () => {
  const [old, machine] = [await oldStore("checked"), new StoreMachine()];
  await old.stored.write([{ key: pageKey(0, 0), value: bytesOf("damaged") }], SYNC);
  await migrate(old, machine, { limits: { ...LIMITS, chunkBytes: 1 } });
  const store = await machine.open();
  expect([await store.getMany([SAVED_INDEX_KEY]), asText(await readAll(store.scan(ALL_BUCKETS)))]).toEqual([
    [undefined],
    EXPECTED,
  ]);
});

test("damage to a user, and a read that fails without proof of damage, stop a migration", async () => {
  const old = await oldStore("checked");
  const failure = new DiskError("read", FOLDER, Object.assign(new Error("I/O error"), { code: "EIO" }));
  const failing = { ...old, rows: { scan: (range) => old.rows.scan(range), getMany: () => Promise.reject(failure) } };
  await old.stored.write([{ key: recordKey(40) }], SYNC);
  await expect(migrate(failing, new StoreMachine())).rejects.toBe(failure);
  await old.stored.write([{ key: USER.key }], SYNC);
  await expect(migrate(old, new StoreMachine())).rejects.toThrow(DamageError);
});

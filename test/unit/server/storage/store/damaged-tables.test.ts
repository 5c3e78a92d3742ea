import { existsSync, linkSync, mkdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import leveldown from "leveldown";
import { describe, expect, test, vi } from "vitest";
import { ALL_BUCKETS, bucketKey } from "#/server/storage/backend/buckets.ts";
import { byteString, bytesOf } from "#/server/lib/base/byte-string.ts";
import { DIGEST_ROWS } from "#/server/storage/checksums/row-groups.ts";
import { stripChecksums } from "#/server/storage/checksums/strip-checksums.ts";
import { copyReadableRows } from "#/server/storage/leveldb/copy-readable-rows.ts";
import { readManifest } from "#/server/storage/leveldb/leveldb-manifest.ts";
import { readTable } from "#/server/storage/leveldb/leveldb-table.ts";
import { openLeveldownStore } from "#/server/storage/leveldb/leveldown-store.ts";
import { openDiskStore } from "#/server/storage/store/open-store.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { filesEndingWith, flipBit, overwrite } from "#/test/support/storage/damaged-files.ts";
import { memberStoreOptions } from "#/test/support/storage/member-store-options.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { rewriteTables } from "#/test/support/storage/rewrite-tables.ts";
import { recordKey, rowsOf } from "#/test/unit/server/storage/checksums/checked-store.ts";
import { crc32c } from "#/server/lib/base/crc32c.ts";
import { overlaps } from "#/server/storage/backend/damaged-rows.ts";
import { compareRecords } from "#/server/storage/backend/revision.ts";
import { findDamagedBlocks } from "#/server/storage/leveldb/leveldown-damage.ts";
import { unpackPointerRows } from "#/server/storage/value-files/unpack-pointer-rows.ts";
import { OLD_FORMATS, withOldChecksums } from "#/test/support/storage/older-format.ts";

const SYNC = { sync: true };
const record = (main) => ({ key: recordKey(main), value: bytesOf(`balance ${main}=1000`.padEnd(300, ".")) });
const ROWS = [
  { key: bucketKey("authUsers", bytesOf("alice")), value: bytesOf("user") },
  ...Array.from({ length: 6000 }, (_, at) => record(at + 2)),
  { key: bucketKey("meta", bytesOf("term")), value: bytesOf("1") },
];
const EXPECTED = ROWS.map(({ key, value }) => [byteString(key), byteString(value)]);
const HOOKS = {
  recordBytes: 0,
  listRecords: (from) =>
    Array.from({ length: 6000 }, (_, at) => ({ main: at + 2, sub: 0, isTombstone: false })).filter(
      (one) => compareRecords(one, from) >= 0,
    ),
  onProgress: () => undefined,
};

/** Writes the rows to a table, in the current format or in an older one. */
async function storeWithRows(format?) {
  const folder = join(tempFolder(), "store");
  const stored = format && (await openLeveldownStore(folder));
  const store = await (format ? withOldChecksums(stored, format) : openDiskStore(folder));
  await store.write(ROWS, SYNC);
  await store.close();
  await (await openDiskStore(folder)).close();
  return folder;
}

async function openAsMember(folder) {
  const findings = [];
  const member = memberStoreOptions({ onUnreadable: (error) => findings.push(error) });
  return { store: await openDiskStore(folder, { member }), findings };
}

/** Migrates a store as a member does, and returns the new one's folder. */
async function migrated(folder) {
  const { store } = await openAsMember(folder);
  mkdirSync(`${folder}.new`, { recursive: true });
  await store.migrate(`${folder}.new`, HOOKS).finally(() => store.close());
  return `${folder}.new`;
}

/** Returns the revisions that a member cannot read, and expects all others to have their records. */
async function unreadableRevisions(folder) {
  const { store } = await openAsMember(folder);
  const revisions = [];
  for (let from = 2; from < 6002; from += 50) {
    const records = Array.from({ length: 50 }, (_, at) => record(from + at));
    const isRead = (some) =>
      store.getMany(some.map(({ key }) => key)).then(
        (values) => expect(values.map(byteString)).toEqual(some.map(({ value }) => byteString(value))) ?? true,
        (error) => expect(error).toBeInstanceOf(DamageError) && false,
      );
    if (await isRead(records)) continue;
    for (const [at, one] of records.entries()) if (!(await isRead([one]))) revisions.push(from + at);
  }
  await store.close();
  return revisions;
}

/** Returns what a salvage copies of a store's rows, with their pointers. */
async function salvagedRows(folder) {
  const copy = new MemoryStore();
  const isComplete = existsSync(join(folder, "checksums"));
  const stripped = await stripChecksums({ ...(await copyReadableRows(folder, copy)), copy, folder, isComplete });
  return { ...(await unpackPointerRows(copy, folder, stripped)), copy, rows: await rowsOf(copy, ALL_BUCKETS) };
}

/** Records the damage in a store's table, as a member of format 4 has done in rows without checksums. */
async function recordDamage(folder) {
  const [table] = (await readManifest(folder)).tables;
  const list = (await findDamagedBlocks(table)).map(({ damage, first, last }) => ({
    table: basename(table.path),
    reason: damage.reason,
    first: Buffer.from(first).toString("hex"),
    last: Buffer.from(last).toString("hex"),
  }));
  writeFileSync(join(folder, "damaged-rows.json"), JSON.stringify(list));
}

test.each(OLD_FORMATS)("a store %s stays as it is under a tool, and is migrated whole", async (_, format) => {
  const folder = await storeWithRows(format);
  const tool = await openDiskStore(folder);
  const large = { key: recordKey(7000), value: new Uint8Array(5000).fill(1) };
  await tool.write([large], SYNC);
  await tool.compact();
  await tool.close();
  expect(filesEndingWith(folder, ".val")).toEqual([]);
  const store = await openDiskStore(await migrated(folder));
  const expected = EXPECTED.toSpliced(-1, 0, [byteString(large.key), byteString(large.value)]);
  expect([store.migrate, await rowsOf(store, ALL_BUCKETS)]).toEqual([undefined, expected]);
  await store.close();
});

test("a migration refuses a table that would abort LevelDB, and the old store still opens", async () => {
  const folder = await storeWithRows(OLD_FORMATS.at(-1)[1]);
  overwrite(filesEndingWith(folder, ".ldb")[0], 40_960, new Uint8Array(4096));
  await expect(migrated(folder)).rejects.toThrow(DamageError);
  await (await openAsMember(folder)).store.close();
});

test("a migration starts over if a tool has changed the old store, or if its own files are damaged", async () => {
  const folder = await storeWithRows("checked");
  await migrated(folder);
  const tool = await openDiskStore(folder);
  await tool.write([{ key: recordKey(2) }, { ...ROWS.at(-1), value: bytesOf("2") }], SYNC);
  await tool.close();
  for (const damage of [() => undefined, () => rmSync(`${folder}.new/CURRENT`)]) {
    damage();
    const store = await openDiskStore(await migrated(folder));
    expect(await store.getMany([recordKey(2), recordKey(3)])).toEqual([undefined, record(3).value]);
    await store.close();
  }
});

describe("a store without checksums", () => {
  test("is refused with damage that no member has recorded, and migrated whole once recorded damage is repaired", async () => {
    const folder = await storeWithRows("unchecked");
    flipBit(folder, ".ldb", "balance 3000=1");
    await expect(openAsMember(folder)).rejects.toThrow("does not match its checksum");
    await recordDamage(folder);
    flipBit(folder, ".ldb", "balance 3000=0");
    expect(await unreadableRevisions(await migrated(folder))).toEqual([]);
  });

  test.each([
    ["is still in its table", false],
    ["LevelDB has copied to another table", true],
  ])("never gets a checksum for a changed byte that %s", async (_, isCopied) => {
    const folder = await storeWithRows("unchecked");
    flipBit(folder, ".ldb", "balance 3000=1");
    await recordDamage(folder);
    if (isCopied) await rewrite(folder);
    await expect(openDiskStore(folder)).rejects.toThrow("does not match its checksum");
    const revisions = await unreadableRevisions(await migrated(folder));
    expect([revisions.includes(3000), revisions.length < 15]).toEqual([true, true]);
    expect((await salvagedRows(folder)).lost).toHaveLength(Number(isCopied));
  });

  test("is refused, and loses rows in a salvage, if only the link of a replaced table shows their damage", async () => {
    const folder = await storeWithRows("unchecked");
    const table = flipBit(folder, ".ldb", "balance 3000=1");
    mkdirSync(join(folder, "migration"));
    linkSync(table, join(folder, "migration", basename(table)));
    await rewrite(folder);
    await expect(openAsMember(folder)).rejects.toThrow("does not match its checksum");
    const { lost, copy } = await salvagedRows(folder);
    expect([lost.length, await copy.getMany([recordKey(3000)])]).toEqual([1, [undefined]]);
  });

  test("is verified although a file claims checksums whose last rows are lost", async () => {
    const folder = await storeWithRows("half-checked");
    writeFileSync(join(folder, "checksums"), "");
    flipBit(folder, ".ldb", "balance 3000=1");
    await expect(openAsMember(folder)).rejects.toThrow("does not match its checksum");
  });
});

/** Makes LevelDB copy all rows to a new table, with valid checksums. */
async function rewrite(folder) {
  const stored = await openLeveldownStore(folder, undefined, async () => undefined);
  await stored.write([{ key: recordKey(1) }], SYNC);
  await stored.close();
  await rewriteTables(folder);
}

describe.each([
  ["in its table", async () => undefined],
  ["after LevelDB has copied it", rewrite],
])("a row of pointers with damage %s", (_, afterwards) => {
  /** Changes bytes in the row of the records 2946 to 3073. */
  async function damagedStore(mask) {
    const folder = await storeWithRows();
    const crc = Buffer.from(Uint32Array.of(crc32c(record(3000).value)).buffer);
    const [table] = filesEndingWith(folder, ".ldb");
    overwrite(
      table,
      readFileSync(table).indexOf(crc),
      crc.map((byte, at) => byte ^ mask[at]),
    );
    await afterwards(folder);
    return folder;
  }

  test("costs a member only its records, and a salvage none after a flipped bit", async () => {
    const folder = await damagedStore([0, 16, 0, 0]);
    const { lost, corrected, rows } = await salvagedRows(folder);
    expect([lost, corrected.length, rows.length]).toEqual([[], 1, EXPECTED.length]);
    expect(await unreadableRevisions(folder)).toEqual(Array.from({ length: 128 }, (__, at) => 2946 + at));
  });

  test("costs a salvage at most two rows' records after wider damage, and it knows which", async () => {
    const { lost, rows } = await salvagedRows(await damagedStore([1, 2, 3, 4]));
    const missing = ROWS.filter(({ key }) => !new Map(rows).has(byteString(key)));
    expect([missing.length >= 128, missing.length <= 256]).toEqual([true, true]);
    expect(ROWS.filter(({ key }) => lost.some((bounds) => overlaps(bounds, { first: key, last: key })))).toEqual(
      missing,
    );
  });
});

/** Changes a bit of a restart point in a block that a start does not read. */
const moveRestartPoint = (index) => async (file, folder) => {
  const [table] = (await readManifest(folder)).tables;
  const blocks = (await Array.fromAsync(readTable(table))).flatMap((chunk) => chunk.blocks);
  const block = Buffer.from(blocks[blocks.length >> 1]);
  // A block ends with its restart points and their count.
  const offset = block.length - 4 * (block.readUInt32LE(block.length - 4) + 1 - index);
  overwrite(file, readFileSync(file).indexOf(block) + offset, Uint8Array.of(block[offset] ^ 1));
};

function changeKey(file) {
  const bytes = readFileSync(file);
  // Every fourth row of a block has its whole key.
  const offset = Math.max(...[3000, 3001, 3002, 3003].map((main) => bytes.indexOf(recordKey(main))));
  overwrite(file, offset + 1, Uint8Array.of(0x40));
}

describe("a store of format 4", () => {
  test("fails the read of a changed byte, also after LevelDB has copied it, and a salvage corrects the bit", async () => {
    const folder = await storeWithRows("checked");
    flipBit(folder, ".ldb", "balance 3000=1");
    await rewrite(folder);
    const { store, findings } = await openAsMember(folder);
    await expect(store.getMany([recordKey(3000)])).rejects.toThrow("a row does not match its checksum");
    await expect(rowsOf(store)).rejects.toThrow(DamageError);
    expect(findings[0].damage).toMatchObject({ file: folder, revision: 3000 });
    await store.close();
    const { lost, corrected, rows } = await salvagedRows(folder);
    expect([lost, corrected.length, rows]).toEqual([[], 1, EXPECTED]);
    expect(await unreadableRevisions(await migrated(folder))).toEqual([3000]);
  });

  test.each([
    ["is in its table", false, []],
    ["LevelDB has copied", true, [expect.objectContaining({ first: bytesOf("\x13\0") })]],
  ])("is not salvaged with a deleted user whose changed name %s", async (_, isCopied, expectedLoss) => {
    const folder = await storeWithRows("checked");
    const { store } = await openAsMember(folder);
    flipBit(folder, ".ldb", "alice");
    await store.write([{ key: ROWS[0].key }], SYNC);
    await store.close();
    if (isCopied) await rewriteTables(folder);
    const { lost, rows } = await salvagedRows(folder);
    expect([lost, rows]).toEqual([expectedLoss, EXPECTED.slice(1)]);
  });

  test("is refused if all digests are hidden, and not read as an older format", async () => {
    const folder = await storeWithRows("checked");
    const stored = await openLeveldownStore(folder);
    await stored.write(
      (await rowsOf(stored, DIGEST_ROWS)).map(([key]) => ({ key: bytesOf(key) })),
      SYNC,
    );
    await stored.close();
    await expect(openAsMember(folder)).rejects.toThrow("the digests of the store's rows are corrupt");
  });

  test.each([
    ["keys out of order", changeKey],
    ["a wrong start of a block", moveRestartPoint(0)],
    ["a wrong target of a seek", moveRestartPoint(1)],
  ])("is refused with %s only after a crash, which LevelDB may have caused", async (_name, damage) => {
    const folder = await storeWithRows("checked");
    const [file] = filesEndingWith(folder, ".ldb");
    await damage(file, folder);
    await (await openAsMember(folder)).store.close();
    const open = vi.spyOn(leveldown.prototype, "_open").mockImplementationOnce((_, done) => done(new Error("aborted")));
    await expect(openAsMember(folder)).rejects.toThrow("aborted");
    open.mockRestore();
    await expect(openAsMember(folder)).rejects.toMatchObject({ damage: { file } });
  });

  test("is refused with a truncated table", async () => {
    const folder = await storeWithRows("checked");
    truncateSync(filesEndingWith(folder, ".ldb")[0], 1000);
    await expect(openAsMember(folder)).rejects.toThrow("the table has 1000 of its");
  });
});

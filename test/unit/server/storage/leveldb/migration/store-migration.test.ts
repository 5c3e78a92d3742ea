import { existsSync, readdirSync, readFileSync, truncateSync } from "node:fs";
import { join } from "node:path";
import leveldown from "leveldown";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ALL_BUCKETS, bucketKey } from "#/server/storage/backend/buckets.ts";
import { byteString, bytesOf } from "#/server/lib/base/byte-string.ts";
import { CheckedRows } from "#/server/storage/checksums/checked-rows.ts";
import { DIGEST_ROWS } from "#/server/storage/checksums/row-groups.ts";
import { stripChecksums } from "#/server/storage/checksums/strip-checksums.ts";
import { copyReadableRows } from "#/server/storage/leveldb/copy-readable-rows.ts";
import { readManifest } from "#/server/storage/leveldb/leveldb-manifest.ts";
import { readTable } from "#/server/storage/leveldb/leveldb-table.ts";
import { openLeveldownStore } from "#/server/storage/leveldb/leveldown-store.ts";
import { openDiskStore } from "#/server/storage/store/open-store.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { filesEndingWith, flipBit, overwrite } from "#/test/support/storage/damaged-files.ts";
import { memberStoreOptions } from "#/test/support/storage/member-store-options.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { rewriteTables } from "#/test/support/storage/rewrite-tables.ts";
import { recordKey, rowsOf } from "#/test/unit/server/storage/checksums/checked-store.ts";

const SYNC = { sync: true };
const record = (main) => ({ key: recordKey(main), value: bytesOf(`balance ${main}=1000`.padEnd(300, ".")) });
const ROWS = [
  { key: bucketKey("authUsers", bytesOf("alice")), value: bytesOf("user") },
  ...Array.from({ length: 6000 }, (_, at) => record(at + 2)),
  { key: bucketKey("meta", bytesOf("term")), value: bytesOf("1") },
];
const EXPECTED = ROWS.map(({ key, value }) => [byteString(key), byteString(value)]);
const DAMAGED = "the store is damaged, so it is not migrated";

/** Writes the rows to a table. An older format is LevelDB alone. */
async function storeWithRows(open) {
  const folder = join(tempFolder(), "store");
  const store = await open(folder);
  await store.write(ROWS, SYNC);
  await store.close();
  await (await open(folder)).close();
  return folder;
}

async function openAsMember(folder, migrates = true) {
  const [lines, findings] = [[], []];
  const logger = { ...silentLogger, info: (line) => lines.push(line), warn: (line) => lines.push(line) };
  const member = memberStoreOptions({ logger, onUnreadable: (error) => findings.push(error) });
  const store = await openDiskStore(folder, { member, migrates });
  const logged = (text) => expect.poll(() => lines.join("\n")).toContain(text);
  return { store, logged, findings };
}

/** Keeps the migration from writing as a full disk does, until the returned spy is restored. */
function fillDisk() {
  const spy = vi.spyOn(CheckedRows.prototype, "hasFreeSpace").mockResolvedValue(false);
  onTestFinished(() => spy.mockRestore());
  return spy;
}

/** Makes LevelDB rewrite the tables of an open store, without the checks of a defragmentation. */
async function churn(store, folder, table) {
  for (let round = 0; existsSync(table); round++) {
    const value = new Uint8Array(5_000_000).fill(round);
    const keys = [bucketKey("alarm", bytesOf("churn")), bucketKey("meta", bytesOf("zzz"))];
    await store.write(
      [
        { key: keys[0], value },
        { key: keys[1], value: bytesOf("") },
      ],
      SYNC,
    );
    await store.write(
      keys.map((key) => ({ key })),
      SYNC,
    );
    expect(round, folder).toBeLessThan(200);
  }
}

describe("a store of an older format", () => {
  test("gets its checksums while it is read and written, and keeps no file of the migration", async () => {
    const folder = await storeWithRows(openLeveldownStore);
    const { store, logged, findings } = await openAsMember(folder);
    await store.write([record(7000), { key: recordKey(5000), isStored: true }], SYNC);
    const expected = [
      ...EXPECTED.slice(0, -1),
      [byteString(recordKey(7000)), byteString(record(7000).value)],
      EXPECTED.at(-1),
    ];
    expected.splice(4999, 1);
    expect(await rowsOf(store)).toEqual(expected);
    await logged("migrated the store");
    expect(await rowsOf(store)).toEqual(expected);
    await store.close();
    expect([findings, readdirSync(folder).filter((name) => /^[a-z]/.test(name))]).toEqual([[], ["checksums"]]);
  });

  test("stays as it is under a tool, also under a defragmentation", async () => {
    const folder = await storeWithRows(openLeveldownStore);
    const tool = await openDiskStore(folder);
    const large = { key: recordKey(7000), value: new Uint8Array(5000).fill(1) };
    await tool.write([large], SYNC);
    await tool.compact(ALL_BUCKETS);
    await tool.close();
    const stored = await openLeveldownStore(folder);
    expect(await stored.getMany([large.key, ROWS[1].key])).toEqual([large.value, ROWS[1].value]);
    expect(await rowsOf(stored)).toHaveLength(ROWS.length + 1);
    await stored.close();
  });

  test("waits for disk space, and a tool reads it at every step", async () => {
    const folder = await storeWithRows(openLeveldownStore);
    const disk = fillDisk();
    let steps = 0;
    for (; !existsSync(join(folder, "checksums")); steps++) {
      disk.mockResolvedValueOnce(true);
      const { store } = await openAsMember(folder);
      await expect.poll(() => disk.mock.calls.length > 1 || existsSync(join(folder, "checksums"))).toBe(true);
      await store.close();
      disk.mockClear();
      const tool = await openDiskStore(folder);
      expect(await rowsOf(tool)).toEqual(EXPECTED);
      await tool.close();
    }
    expect(steps).toBeGreaterThan(13);
  });

  test.each([
    ["is still in its table", false],
    ["LevelDB has copied to another table", true],
  ])("never gets a checksum for a changed byte that %s", async (_, isCopied) => {
    const folder = await storeWithRows(openLeveldownStore);
    const disk = fillDisk();
    const { store, logged, findings } = await openAsMember(folder);
    await logged("waits for free disk space");
    const table = flipBit(folder, "5.ldb", "balance 3000=1");
    if (isCopied) await churn(store, folder, table);
    disk.mockRestore();
    await logged(DAMAGED);
    expect(findings[0].damage.file).toBe(table);
    await expect(store.getMany([recordKey(3000)])).rejects.toThrow(DamageError);
    await store.close();
    await rewriteTables(folder);
    await expect(openDiskStore(folder)).rejects.toThrow("does not match its checksum");
    const restarted = await openAsMember(folder);
    await restarted.logged(DAMAGED);
    await expect(restarted.store.getMany([recordKey(3000)])).rejects.toThrow(DamageError);
    expect(await restarted.store.getMany([recordKey(100)])).toEqual([record(100).value]);
    await restarted.store.close();
    const copy = new MemoryStore();
    const { lost } = await stripChecksums({
      ...(await copyReadableRows(folder, copy)),
      copy,
      folder,
      isComplete: false,
    });
    expect(lost).toHaveLength(1);
    expect(await copy.getMany([recordKey(100), recordKey(3000), recordKey(5000)])).toEqual([
      record(100).value,
      undefined,
      record(5000).value,
    ]);
  });

  test("fails a scan of a changed byte at once, and keeps it out of the value files", async () => {
    const folder = await storeWithRows(openLeveldownStore);
    const stored = await openLeveldownStore(folder);
    await stored.write([{ key: recordKey(7000), value: bytesOf("large=1000".padEnd(3000, ".")) }], SYNC);
    await stored.close();
    fillDisk();
    const { store, logged } = await openAsMember(folder);
    await logged("waits for free disk space");
    flipBit(folder, ".ldb", "large=1");
    await store.compact(ALL_BUCKETS);
    expect([filesEndingWith(folder, ".val"), store.hasUncheckedRows()]).toEqual([[], true]);
    flipBit(folder, ".ldb", "balance 3000=1");
    await expect(rowsOf(store, { from: recordKey(2900), to: recordKey(3100) })).rejects.toThrow(DamageError);
    await store.close();
  });

  test("loses damaged rows in a salvage that only the link of a replaced table shows", async () => {
    const folder = await storeWithRows(openLeveldownStore);
    fillDisk();
    await (await openAsMember(folder)).store.close();
    flipBit(join(folder, "migration"), ".ldb", "balance 3000=1");
    const stored = await openLeveldownStore(folder, undefined, async () => undefined);
    await stored.write([record(3500)], SYNC);
    await stored.close();
    await rewriteTables(folder);
    const copy = new MemoryStore();
    expect((await copyReadableRows(folder, copy)).lost).toHaveLength(1);
    expect(await copy.getMany([recordKey(3000)])).toEqual([undefined]);
  });

  test("is migrated again if the end of LevelDB's log is lost", async () => {
    const folder = await storeWithRows(openLeveldownStore);
    const first = await openAsMember(folder);
    await first.logged("migrated the store");
    await first.store.close();
    const [log] = filesEndingWith(folder, ".log");
    truncateSync(log, readFileSync(log).length - 500);
    const { store, logged } = await openAsMember(folder);
    await logged("migrated the store");
    expect([store.hasUncheckedRows(), await rowsOf(store)]).toEqual([false, EXPECTED]);
    await store.close();
  });

  test("is refused with damage that no member has recorded, and migrated once recorded damage is repaired", async () => {
    const folder = await storeWithRows(openLeveldownStore);
    const first = await openAsMember(folder, false);
    flipBit(folder, ".ldb", "balance 3000=1");
    await expect(openAsMember(folder)).rejects.toThrow("does not match its checksum");
    await Array.fromAsync(first.store.verify({ from: undefined, lastRevision: 0 }));
    await expect(first.store.getMany([recordKey(3000)])).rejects.toThrow(DamageError);
    await first.store.close();
    flipBit(folder, ".ldb", "balance 3000=0");
    const { store, logged } = await openAsMember(folder);
    await logged("migrated the store");
    expect(await rowsOf(store)).toEqual(EXPECTED);
    await store.close();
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

describe("a store with checksums", () => {
  test("fails the read of a changed byte, also after LevelDB has copied it, and a salvage corrects the bit", async () => {
    const folder = await storeWithRows(openDiskStore);
    flipBit(folder, ".ldb", "balance 3000=1");
    const stored = await openLeveldownStore(folder, undefined, async () => undefined);
    await stored.write([{ key: recordKey(1) }], SYNC);
    await stored.close();
    await rewriteTables(folder);
    const { store, findings } = await openAsMember(folder);
    await expect(store.getMany([recordKey(3000)])).rejects.toThrow("a row does not match its checksum");
    await expect(rowsOf(store)).rejects.toThrow(DamageError);
    await expect(Array.fromAsync(store.verify({ from: undefined, lastRevision: 7000 }))).rejects.toThrow(DamageError);
    expect(findings[0].damage).toMatchObject({ file: folder, revision: 3000 });
    await store.close();
    const copy = new MemoryStore();
    const found = await stripChecksums({ ...(await copyReadableRows(folder, copy)), copy, folder, isComplete: true });
    expect([found.lost, found.corrected.length, await rowsOf(copy, ALL_BUCKETS)]).toEqual([[], 1, EXPECTED]);
  });

  test.each([
    ["is in its table", false, []],
    ["LevelDB has copied", true, [expect.objectContaining({ first: bytesOf("\x13\0") })]],
  ])("is not salvaged with a deleted user whose changed name %s", async (_, isCopied, expectedLoss) => {
    const folder = await storeWithRows(openDiskStore);
    const { store } = await openAsMember(folder);
    flipBit(folder, ".ldb", "alice");
    await store.write([{ key: ROWS[0].key }], SYNC);
    await store.close();
    if (isCopied) await rewriteTables(folder);
    const copy = new MemoryStore();
    const { lost } = await stripChecksums({
      ...(await copyReadableRows(folder, copy)),
      copy,
      folder,
      isComplete: true,
    });
    expect([lost, await rowsOf(copy, ALL_BUCKETS)]).toEqual([expectedLoss, EXPECTED.slice(1)]);
  });

  test("is refused if all digests are hidden, and not read as an older format", async () => {
    const folder = await storeWithRows(openDiskStore);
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
    const folder = await storeWithRows(openDiskStore);
    const [file] = filesEndingWith(folder, ".ldb");
    await damage(file, folder);
    await (await openAsMember(folder)).store.close();
    const open = vi.spyOn(leveldown.prototype, "_open").mockImplementationOnce((_, done) => done(new Error("aborted")));
    await expect(openAsMember(folder)).rejects.toThrow("aborted");
    open.mockRestore();
    await expect(openAsMember(folder)).rejects.toMatchObject({ damage: { file } });
  });

  test("is refused with a truncated table", async () => {
    const folder = await storeWithRows(openDiskStore);
    truncateSync(filesEndingWith(folder, ".ldb")[0], 1000);
    await expect(openAsMember(folder)).rejects.toThrow("the table has 1000 of its");
  });
});

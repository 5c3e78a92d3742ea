import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import type { RowStore } from "#/server/storage/backend/store.ts";
import { must } from "#/server/lib/base/assert.ts";
import { copyReadableRows } from "#/server/storage/leveldb/copy-readable-rows.ts";
import { encodeLogRecord, LOG_BLOCK_BYTES, LogInspector } from "#/server/storage/leveldb/leveldb-log.ts";
import { fileNumbers } from "#/server/storage/backend/numbered-files.ts";
import { manifestPath, readManifest } from "#/server/storage/leveldb/leveldb-manifest.ts";
import { callLeveldown, openDatabase } from "#/server/storage/leveldown/leveldown-database.ts";
import { openLeveldownStore } from "#/server/storage/leveldb/leveldown-store.ts";
import { MAX_UNTRIMMED_BYTES, prepareFiles } from "#/server/storage/leveldb/prepare-files.ts";
import { cloneStore } from "#/server/storage/store/clone-store.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { ageStore, appendEdits, EditTag, varint } from "#/test/support/storage/aged-store.ts";
import { filesEndingWith, overwrite } from "#/test/support/storage/damaged-files.ts";

const AGED_BYTES = MAX_UNTRIMMED_BYTES + 1;
const put = (key: string, value: string) => ({ key: Buffer.from(key), value: Buffer.from(value) });
const prepare = (folder: string) => prepareFiles(folder, async () => undefined, undefined);

/** Creates a store with tables on two levels, a compaction pointer, and a row that is only in the log. */
async function createStore(): Promise<string> {
  const folder = join(tempFolder(), "db");
  const store = await openLeveldownStore(folder);
  for (const value of ["old", "compacted"]) {
    await store.write([put("a", value), put("b", value), put("c", value)], { sync: true });
    await store.compact();
  }
  await store.write([put("b", "table")], { sync: false });
  await store.write([put("c", "log")], { sync: true });
  await store.close();
  return folder;
}

async function valuesOf(store: RowStore): Promise<readonly string[]> {
  const values = await store.getMany(["a", "b", "c"].map((key) => Buffer.from(key)));
  await store.close();
  return values.map((value) => Buffer.from(value ?? []).toString());
}

function contents(folder: string): Record<string, Buffer> {
  const names = readdirSync(folder).filter((name) => !name.startsWith("LOG"));
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(folder, name))]));
}

function isUnchanged(folder: string, before: Record<string, Buffer>): boolean {
  const now = Object.entries(contents(folder));
  return now.length === Object.keys(before).length && now.every(([name, bytes]) => before[name]?.equals(bytes));
}

test("LevelDB recovers the same state from a rewritten manifest as from the aged one", async () => {
  const [rewritten, aged] = [await createStore(), join(tempFolder(), "db")];
  await ageStore(rewritten, AGED_BYTES);
  cpSync(rewritten, aged, { recursive: true });
  await prepare(rewritten);
  expect(statSync(await manifestPath(rewritten)).size).toBeLessThan(1000);
  expect(existsSync(join(rewritten, "LOG"))).toBe(false);
  // LevelDB writes its whole state to a new manifest when it opens.
  for (const folder of [rewritten, aged]) {
    const database = await openDatabase(folder, {});
    await callLeveldown("close", folder, (done) => database.close(done));
  }
  expect(contents(rewritten)).toEqual(contents(aged));
  expect(await valuesOf(await openLeveldownStore(rewritten))).toEqual(["compacted", "table", "log"]);
});

test("a manifest is rewritten, and a LOG is deleted, only above the limit", async () => {
  const folder = await createStore();
  const paths = [await manifestPath(folder), join(folder, "LOG"), join(folder, "LOG.old")];
  appendFileSync(must(paths[2]), "");
  const sizes = () => paths.map((path) => statSync(path, { throwIfNoEntry: false })?.size);
  // Zeros at the end of a manifest count as a torn record.
  for (const path of paths) truncateSync(path, MAX_UNTRIMMED_BYTES);
  await prepare(folder);
  expect(sizes()).toEqual(paths.map(() => MAX_UNTRIMMED_BYTES));
  for (const path of paths) truncateSync(path, MAX_UNTRIMMED_BYTES + 1);
  await prepare(folder);
  expect(sizes()).toEqual([expect.toSatisfy((size) => size < 1000), undefined, undefined]);
});

test("an aged store that is refused keeps its manifest", async () => {
  const damages: Record<string, (folder: string) => unknown> = {
    "the file is corrupt": async (folder) => overwrite(await manifestPath(folder), 100_000, Buffer.from("damage")),
    "the table is missing": (folder) => rmSync(must(filesEndingWith(folder, ".ldb")[0])),
  };
  for (const [reason, damage] of Object.entries(damages)) {
    const folder = await createStore();
    await ageStore(folder, AGED_BYTES);
    await damage(folder);
    const before = contents(folder);
    await expect(prepare(folder)).rejects.toThrow(reason);
    expect(isUnchanged(folder, before)).toBe(true);
  }
});

test("the manifest of a store that another process has open is not rewritten", async () => {
  const folder = await createStore();
  const script = `require("leveldown")(process.argv[1]).open(() => console.log("open")); process.stdin.resume()`;
  const holder = spawn(process.execPath, ["-e", script, folder]);
  onTestFinished(() => void holder.kill("SIGKILL"));
  await once(holder.stdout, "data");
  await ageStore(folder, AGED_BYTES);
  const before = contents(folder);
  await expect(openLeveldownStore(folder)).rejects.toThrow("held by another process");
  expect(isUnchanged(folder, before)).toBe(true);
});

test("a salvage and a clone read an aged store, and leave it unchanged", async () => {
  const folder = await createStore();
  await ageStore(folder, AGED_BYTES);
  const before = contents(folder);
  const copy = await openLeveldownStore(join(tempFolder(), "copy"));
  await copyReadableRows(folder, copy);
  expect(await valuesOf(copy)).toEqual(["compacted", "table", "log"]);
  expect(await valuesOf(await cloneStore(folder, join(tempFolder(), "clone")))).toEqual(["compacted", "table", "log"]);
  expect(isUnchanged(folder, before)).toBe(true);
  expect(statSync(join(folder, "LOG")).size).toBeGreaterThan(AGED_BYTES);
});

test.each([999_999, 2 ** 31, 2 ** 32, 2 ** 49])("file numbers and sequence numbers pass %d", async (limit) => {
  const folder = await createStore();
  await (await openLeveldownStore(folder)).close();
  const counters = [EditTag.nextFile, ...varint(limit - 4), EditTag.lastSequence, ...varint(limit - 4)];
  appendEdits(await manifestPath(folder), [counters]);
  for (let round = 0; round < 6; round++) {
    const store = await openLeveldownStore(folder);
    await store.write([put("a", String(round))], { sync: true });
    for await (const { damage } of store.verify({ from: undefined, lastRevision: 0 })) expect(damage).toEqual([]);
    expect(await store.findLostFiles()).toEqual([]);
    await store.close();
  }
  expect(fileNumbers(readdirSync(folder), ".ldb").at(-1)).toBeGreaterThan(limit);
  expect((await readManifest(folder)).logNumber).toBeGreaterThan(limit);
  await ageStore(folder, AGED_BYTES);
  expect(await valuesOf(await openLeveldownStore(folder))).toEqual(["5", "table", "log"]);
});

test("encoded records are read back, wherever they meet the end of a block", async () => {
  const nearBlocks = fc.tuple(fc.nat(2), fc.integer({ min: -24, max: 24 }));
  const lengths = fc.array(nearBlocks.map(([blocks, extra]) => Math.abs(blocks * LOG_BLOCK_BYTES + extra)));
  const property = fc.property(lengths, async (recordLengths) => {
    const path = join(tempFolder(), "log");
    appendFileSync(path, "");
    const records = recordLengths.map((length, index) => Buffer.alloc(length, index + 1));
    for (const record of records) appendFileSync(path, encodeLogRecord(record, statSync(path).size));
    const read = (await Array.fromAsync(new LogInspector().read(path))).flat();
    expect(read.map((record, index) => records[index]?.equals(record))).toEqual(records.map(() => true));
  });
  await fc.assert(property, { numRuns: 40 });
});

import { expect, test } from "vitest";
import { decodeMeta, encodeMeta, getUint64, PAGE_BYTES, setUint64 } from "#/server/storage/snapshot/bbolt-format.ts";
import { BboltReader } from "#/server/storage/snapshot/bbolt-reader.ts";
import { BboltWriter, encodeMetas } from "#/server/storage/snapshot/bbolt-writer.ts";
import { gather } from "#/test/support/storage/snapshot-rows.ts";

/** The offsets of a page's fields, and of those of its first element. */
const [ID, FLAGS, COUNT, OVERFLOW, ROW_FLAGS, CHILD, VALUE_SIZE] = [0, 8, 10, 12, 16, 24, 28];

/** Encodes the bucket "big", which has four rows per leaf, and the inline bucket "small". */
function encodeDatabase(rowCount) {
  const pages = [];
  const writer = new BboltWriter((length) => pages[pages.push(Buffer.alloc(length)) - 1]);
  writer.beginBucket("big");
  for (let n = 0; n < rowCount; n++) writer.add(Buffer.from(`key${1000 + n}`), Buffer.alloc(900));
  writer.beginBucket("small");
  writer.add(Buffer.from("a"), Buffer.from("b"));
  return Buffer.concat([encodeMetas(writer.finish()), ...pages]);
}

const [LEAF, BRANCH, ROOT, PAGES] = [2, 5, 6, 7];
const DATABASE = encodeDatabase(12);
const INLINE_PAGE = DATABASE.indexOf("small") + "small".length + 16;

function fileOf(bytes, reads = []) {
  const read = async (position, length) => {
    reads.push(length);
    return bytes.subarray(position, position + length);
  };
  return { path: "/db", size: async () => bytes.length, read };
}

function changed(page, field, value) {
  return Buffer.from(DATABASE.with(page * PAGE_BYTES + field, value));
}

async function readAll(bytes) {
  const reader = await BboltReader.open(fileOf(bytes));
  return [...(await gather(reader.rows("big"))), ...(await gather(reader.rows("small")))];
}

test("an intact database yields its rows, and the leaves of each bucket", async () => {
  const reader = await BboltReader.open(fileOf(DATABASE));
  expect([decodeMeta(DATABASE).root, (await readAll(DATABASE)).length]).toEqual([ROOT, 13]);
  expect([await gather(reader.leafIds("big")), await gather(reader.leafIds("small"))]).toEqual([[2, 3, 4], []]);
  expect(await reader.leafRows([2, 4])).toEqual(await gather(reader.rows("big", new Set([3]))));
  expect(
    [await reader.leafRows([2, 4]), await gather(reader.rows("big", new Set([BRANCH])))].map(({ length }) => length),
  ).toEqual([8, 0]);
});

const withKeyAt = (position, key) => Buffer.from(DATABASE).fill(key, position, position + key.length);

test.each([
  ["the file is truncated", DATABASE.subarray(0, -1)],
  ["page 1 is out of range", changed(BRANCH, CHILD, 1)],
  [`page ${PAGES} is out of range`, changed(BRANCH, CHILD, PAGES)],
  ["the tree is too deep", changed(BRANCH, CHILD, BRANCH)],
  ["page 2 has ID 3 in its header", changed(LEAF, ID, 3)],
  ["page 2 is neither a leaf nor a branch", changed(LEAF, FLAGS, 4)],
  ["page 2 extends beyond the end of the database", changed(LEAF, OVERFLOW, PAGES - LEAF)],
  ["page 2: the page has too many elements", changed(LEAF, COUNT + 1, 1)],
  ["the root contains an entry that is not a bucket", changed(ROOT, ROW_FLAGS, 0)],
  ["the root contains an entry that is not a bucket", changed(ROOT, VALUE_SIZE, 15)],
])("every kind of read refuses a tree with the error: %s", async (reason, bytes) => {
  await expect(readAll(bytes)).rejects.toThrow(reason);
  await expect(BboltReader.open(fileOf(bytes)).then((reader) => gather(reader.leafIds("big")))).rejects.toThrow(reason);
});

test.each([
  ["nested buckets are not supported", changed(LEAF, ROW_FLAGS, 1)],
  ["an inline bucket is not a leaf", changed(0, INLINE_PAGE + FLAGS, 1)],
  ["inline bucket: the page is truncated", changed(ROOT, VALUE_SIZE + 16, 31)],
  ["keys are out of order", withKeyAt(DATABASE.indexOf("key1001"), "key1000")],
  ["keys are out of order", withKeyAt(DATABASE.indexOf("key1004"), "key1003")],
])("damaged rows are refused: %s", async (reason, bytes) => {
  await expect(readAll(bytes)).rejects.toThrow(reason);
});

test.each([
  [[4, BRANCH], "page 5 is not a leaf", DATABASE],
  [[2, 3], "keys are out of order", withKeyAt(DATABASE.indexOf("key1004"), "key1003")],
])("a direct read of the pages %j is refused: %s", async (ids, reason, bytes) => {
  await expect((await BboltReader.open(fileOf(bytes))).leafRows(ids)).rejects.toThrow(reason);
});

test("a file that shrinks after it was opened is refused", async () => {
  const reader = await BboltReader.open({ ...fileOf(DATABASE.subarray(0, -1)), size: async () => DATABASE.length });
  await expect(reader.buckets()).rejects.toThrow("truncated while it was being read");
});

function metaPages(pageBytes, ...transactions) {
  return Buffer.concat(
    transactions.map((transaction, id) => encodeMeta(id, { pageBytes, root: 2, pages: 2, transaction })),
  );
}

test.each([
  ["the first is newer", metaPages(4096, 8, 7), 8],
  ["the second is newer", metaPages(4096, 8, 9), 9],
  ["the newer has a wrong checksum", metaPages(4096, 8, 9).with(4096 + 64, 10), 8],
  ["the first is damaged, and the pages are large", metaPages(16_384, 8, 7).with(16, 0), 7],
  ["the second has another page size", Buffer.concat([metaPages(4096, 8), metaPages(8192, 9)]), 8],
])("the newest valid meta page counts if %s", async (_, bytes, transaction) => {
  expect(await BboltReader.isDatabase(fileOf(bytes))).toBe(true);
  expect((await BboltReader.open(fileOf(bytes))).transaction).toBe(transaction);
});

test.each([
  [79, false],
  [80, true],
])("the first %i bytes of a database identify it: %s", async (length, expected) => {
  expect(await BboltReader.isDatabase(fileOf(DATABASE.subarray(0, length)))).toBe(expected);
});

test("a page ID keeps its bits above 32", () => {
  const view = new DataView(new ArrayBuffer(8));
  setUint64(view, 0, 2 ** 40 + 5);
  expect([view.getBigUint64(0, true), getUint64(view, 0)]).toEqual([2n ** 40n + 5n, 2 ** 40 + 5]);
});

test("a large bucket is read once, in few reads of at most a MiB, and comes in batches of 128 KiB", async () => {
  const [bytes, reads] = [encodeDatabase(4000), []];
  const reader = await BboltReader.open(fileOf(bytes, reads));
  const batches = await Array.fromAsync(reader.rows("big"), ({ length }) => length);
  expect(batches).toEqual([...Array(31).fill(128), 32]);
  expect(Math.max(...reads)).toBe(1024 * 1024);
  expect(reads.length).toBeLessThan(30);
  expect(reads.reduce((sum, length) => sum + length)).toBeLessThan(bytes.length + 1.1 * 1024 * 1024);
});

test("neighboring leaves are fetched in one read", async () => {
  const reads = [];
  const reader = await BboltReader.open(fileOf(DATABASE, reads));
  reads.length = 0;
  await reader.leafRows([2, 3, 4]);
  expect(reads).toEqual([3 * PAGE_BYTES]);
});

import { expect, test } from "vitest";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { TreeIndex } from "#/server/state/mvcc/tree-index.ts";

const FIRST_VERSION = { main: 2, sub: 0, isTombstone: false, createRevision: 2, version: 1, rowBytes: 1 };
const registryName = (n) => `/registry/${String(n).padStart(6, "0")}`;

function indexOfSortedKeys(count) {
  const index = new TreeIndex();
  for (let n = 0; n < count; n++) index.append(registryName(n), FIRST_VERSION);
  return index;
}

test.each([
  [63, 0],
  [64, 2],
  [1000, 2 * 15 + 1],
])("packing %i full blocks pauses %i times: twice per 64 blocks, and once per 1,000 separators", (blocks, pauses) => {
  const index = new TreeIndex();
  for (let n = 0; n < blocks * 64; n++)
    index.append(String.fromCharCode(n >> 14, (n >> 6) & 255, n & 63), FIRST_VERSION);
  expect([...index.pack()]).toHaveLength(pauses);
});

/** Deletes the keys that match, and compacts them away. */
function removeKeys(index, count, matches) {
  const tombstone = { ...FIRST_VERSION, main: 3, isTombstone: true };
  for (let n = 0; n < count; n++) if (matches(n)) index.add(registryName(n), index.get(registryName(n)), tombstone);
  index.compact("", 4, Infinity, []);
}

test.each([false, true])("an index that loses all keys returns to the memory of a new one (packed: %s)", (isPacked) => {
  const index = indexOfSortedKeys(5000);
  if (isPacked) runToCompletion(index.pack());
  removeKeys(index, 5000, () => true);
  expect(index.bytes).toBe(new TreeIndex().bytes);
});

test("deleting scattered keys frees most of their memory", () => {
  const index = indexOfSortedKeys(5000);
  const before = index.bytes;
  removeKeys(index, 5000, (n) => n % 16 !== 0);
  expect(index.bytes).toBeLessThan(before / 5);
});

test("keys that are added in order fill their blocks as well as appended ones", () => {
  const index = new TreeIndex();
  for (let n = 0; n < 1000; n++) index.add(registryName(n), undefined, FIRST_VERSION);
  const packed = indexOfSortedKeys(1000);
  runToCompletion(packed.pack());
  expect(index.bytes).toBe(indexOfSortedKeys(1000).bytes);
  expect(index.bytes).toBeLessThan(1.1 * packed.bytes);
});

test.each([
  ["a new version", false, (index) => index.add(registryName(0), index.get(registryName(0)), FIRST_VERSION)],
  ["a new key", true, (index) => index.add("new", undefined, FIRST_VERSION)],
  ["a compaction", true, (index) => index.compact("", 2, 10, [])],
  ["packing", true, (index) => runToCompletion(index.pack())],
])("%s makes the handles of keys invalid: %s", (_, isInvalid, change) => {
  const index = indexOfSortedKeys(3);
  const { generation } = index;
  change(index);
  expect(index.generation !== generation).toBe(isInvalid);
});

function liveKeys(index) {
  const keys = [];
  index.scan({ from: "", to: undefined }, Infinity, (history) => keys.push(history.key));
  return keys;
}

test("keys that arrive out of order survive the splits and merges of their blocks", () => {
  const index = new TreeIndex();
  const names = Array.from({ length: 1000 }, (_, n) => registryName(n));
  for (const n of names.keys()) index.add(names[(n * 919) % 1000], undefined, FIRST_VERSION);
  expect(liveKeys(index)).toEqual(names);
  removeKeys(index, 1000, (n) => n % 8 !== 0);
  expect([liveKeys(index), index.aliveCount]).toEqual([names.filter((_, n) => n % 8 === 0), 125]);
});

test.each([
  [2, [], [2, 3]],
  [3, [2], [3]],
  [4, [2, 3], undefined],
])("a compaction at %i of a key deleted at 3 drops %j, and leaves %j", (revision, expectedDropped, left) => {
  const [index, dropped, key] = [indexOfSortedKeys(1), [], registryName(0)];
  index.add(key, index.get(key), { ...FIRST_VERSION, main: 3, isTombstone: true });
  index.compact("", revision, 10, dropped);
  const versions = index.get(key)?.versionsBetween(0, Infinity);
  expect([dropped, versions].map((list) => list?.map(({ main }) => main))).toEqual([expectedDropped, left]);
});

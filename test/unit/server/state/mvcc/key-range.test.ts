import { expect, test } from "vitest";
import { KeyRangeMap } from "#/server/state/mvcc/key-range-map.ts";
import { isUnderPrefix, isWithin, keyRange } from "#/server/state/mvcc/key-range.ts";

const rangeOf = (key, end) => keyRange(Buffer.from(key), Buffer.from(end));

test.each([
  ["", ["b"]],
  ["\0", ["b", "b\0", "c", "d"]],
  ["\0\0", []],
  ["c", ["b", "b\0"]],
  ["b", []],
])('the range from "b" with the end %j contains %j', (end, expected) => {
  expect(["a", "b", "b\0", "c", "d"].filter((key) => isWithin(rangeOf("b", end), key))).toEqual(expected);
});

test.each([
  ["a/", "", "a/", true],
  ["a/", "a0", "a/", true],
  ["a/", "a0\0", "a/", false],
  ["a", "a0", "a/", false],
  ["a/", "\0", "a/", false],
  ["\0", "\0", "", true],
])("the range from %j to %j is under the prefix %j: %s", (key, end, prefix, expected) => {
  expect(isUnderPrefix(rangeOf(key, end), prefix)).toBe(expected);
});

test.each([
  [0, [1]],
  [1, [0]],
])("a map holds a key and the equal range apart: without the entry %i, it finds %j", (removed, expected) => {
  const [map, ranges, found] = [new KeyRangeMap(), [rangeOf("b", ""), rangeOf("b", "b\0")], []];
  for (const [value, range] of ranges.entries()) map.add(range, value);
  map.remove(ranges[removed]);
  map.forEachContaining("b", (value) => found.push(value));
  expect([found, map.get(ranges[removed])]).toEqual([expected, undefined]);
});

import { expect, test } from "vitest";
import { isUnderPrefix, isWithin, keyRange } from "../../../server/mvcc/key-range.ts";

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

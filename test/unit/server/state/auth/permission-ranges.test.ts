import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isValidPermission, PermissionRanges, type RequestKeyRange } from "#/server/state/auth/permission-ranges.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";

function keys(key: string, rangeEnd = ""): RequestKeyRange {
  return { key: bytes(key), rangeEnd: bytes(rangeEnd) };
}

test.each([
  { granted: [], asked: keys("a"), covers: false },
  { granted: [keys("a")], asked: keys("a"), covers: true },
  { granted: [keys("a")], asked: keys("aa"), covers: false },
  { granted: [keys("a")], asked: keys("a", "a\0"), covers: true },
  { granted: [keys("a")], asked: keys("a", "a\0\0"), covers: false },
  { granted: [keys("a"), keys("a\0")], asked: keys("a", "a\0\0"), covers: true },
  { granted: [keys("a", "c")], asked: keys("a"), covers: true },
  { granted: [keys("a", "c")], asked: keys("bzz"), covers: true },
  { granted: [keys("a", "c")], asked: keys("c"), covers: false },
  { granted: [keys("a", "c")], asked: keys("b", "d"), covers: false },
  { granted: [keys("a", "c"), keys("c", "d")], asked: keys("b", "d"), covers: true },
  { granted: [keys("c", "d"), keys("a", "c")], asked: keys("a", "d"), covers: true },
  { granted: [keys("a", "b"), keys("c", "d")], asked: keys("a", "d"), covers: false },
  { granted: [keys("a", "z"), keys("b", "c")], asked: keys("c", "y"), covers: true },
  { granted: [keys("b", "\0")], asked: keys("b", "\0"), covers: true },
  { granted: [keys("b", "\0")], asked: keys("z"), covers: true },
  { granted: [keys("b", "\0")], asked: keys("a", "\0"), covers: false },
  { granted: [keys("a", "z")], asked: keys("a", "\0"), covers: false },
  { granted: [keys("a", "c"), keys("b", "\0")], asked: keys("a", "\0"), covers: true },
  { granted: [keys("\0", "\0")], asked: keys("\0", "\0"), covers: true },
  // A range that ends before it begins is empty, but etcd still requires permission for its first key.
  { granted: [keys("a", "c")], asked: keys("b", "a"), covers: true },
  { granted: [keys("c", "d")], asked: keys("b", "a"), covers: false },
  // A stored permission that would fail validation if it were granted.
  { granted: [keys("c", "a")], asked: keys("c"), covers: false },
])("$granted covers $asked: $covers", ({ granted, asked, covers }) => {
  expect(new PermissionRanges(granted).covers(asked)).toBe(covers);
});

test.each([
  { permission: keys("a"), isValid: true },
  { permission: keys(""), isValid: false },
  { permission: keys("", "\0"), isValid: false },
  { permission: keys("a", "b"), isValid: true },
  { permission: keys("a", "a"), isValid: false },
  { permission: keys("b", "a"), isValid: false },
  { permission: keys("b", "\0"), isValid: true },
  { permission: keys("\0", "\0"), isValid: true },
])("$permission may be granted: $isValid", ({ permission, isValid }) => {
  expect(isValidPermission(permission)).toBe(isValid);
});

const LETTERS = ["\0", "a", "b"];

/**
 * Returns every key of up to three letters. These keys are enough to distinguish any two ranges in the test below,
 * whose bounds have at most two letters.
 */
function allKeys(): readonly string[] {
  let longest = [""];
  const all: string[] = [];
  for (let length = 1; length <= 3; length++) {
    longest = longest.flatMap((start) => LETTERS.map((letter) => start + letter));
    all.push(...longest);
  }
  return all;
}

interface StringRange {
  readonly key: string;
  readonly end: string;
}

function contains({ key, end }: StringRange, name: string): boolean {
  if (end === "") return name === key;
  return name >= key && (end === "\0" || name < end);
}

test("a request is covered if and only if some permission grants each of its keys", async () => {
  const key = fc.string({ unit: fc.constantFrom(...LETTERS), minLength: 1, maxLength: 2 });
  const range = fc.record({ key, end: fc.oneof(key, fc.constantFrom("", "\0")) });
  const universe = allKeys();
  await fc.assert(
    fc.property(fc.array(range, { maxLength: 6 }), range, (granted, requested) => {
      const ranges = new PermissionRanges(granted.map(({ key: from, end }) => keys(from, end)));
      const isGranted = (name: string): boolean => granted.some((permission) => contains(permission, name));
      const expected =
        isGranted(requested.key) &&
        universe.filter((name) => contains(requested, name)).every((name) => isGranted(name));
      expect(ranges.covers(keys(requested.key, requested.end))).toBe(expected);
    }),
    { numRuns: 2000 },
  );
});

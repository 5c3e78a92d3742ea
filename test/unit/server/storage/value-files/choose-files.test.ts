import { expect, test } from "vitest";
import { chooseFiles, garbageToCollect } from "#/server/storage/value-files/choose-files.ts";

/** Returns files of 100 bytes with these live bytes, numbered from 1. */
const filesWith = (live) => live.map((liveBytes, n) => ({ number: n + 1, sizeBytes: 100, liveBytes }));

test.each([
  ["garbage of half the live data", [100, 50, 50], {}, 0],
  ["slightly more garbage than that, by a quarter", [96, 50, 50], {}, 26],
  ["much more garbage than that, down to the limit", [30, 30], {}, 110],
  ["garbage up to the minimum", [0], { minGarbageBytes: 100 }, 0],
  ["garbage above the minimum", [0], { minGarbageBytes: 99 }, 25],
  ["garbage up to the free space", [100, 60], { freeBytes: 40 }, 0],
  ["garbage above the free space, despite the minimum", [100, 60], { freeBytes: 39, minGarbageBytes: 100 }, 10],
  ["a file of which a quarter is live", [100, 100, 90, 25], {}, 75],
  ["a file of which more is live", [100, 100, 90, 26], {}, 0],
])("the garbage that is due: %s", (_, live, sizes, expected) => {
  const { freeBytes = Infinity, minGarbageBytes = 0 } = sizes;
  expect(garbageToCollect(filesWith(live), freeBytes, minGarbageBytes)).toBe(expected);
});

test.each([
  [0, Infinity, []],
  [90, Infinity, [3]],
  [91, Infinity, [3, 4]],
  [Infinity, Infinity, [3, 4, 1]],
  [Infinity, 9, []],
  [Infinity, 10, [3]],
  [Infinity, 79, [3]],
  [Infinity, 80, [3, 4]],
])(
  "to free %d bytes with %d bytes of space, the files %j are chosen, emptiest first",
  (garbageBytes, spaceBytes, expected) => {
    expect([...chooseFiles(filesWith([60, 100, 10, 30]), garbageBytes, spaceBytes)]).toEqual(expected);
  },
);

test("a file that is too large for the space does not keep a smaller one from being chosen", () => {
  const files = [{ number: 9, sizeBytes: 10_000, liveBytes: 100 }, ...filesWith([60])];
  expect([...chooseFiles(files, Infinity, 60)]).toEqual([1]);
});

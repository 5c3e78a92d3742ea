import * as fc from "fast-check";
import { expect, test } from "vitest";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { sortInSlices } from "#/server/lib/base/sort-in-slices.ts";

test("sorts like toSorted, and is stable", async () => {
  const item = fc.record({ rank: fc.integer({ min: 0, max: 50 }), id: fc.integer() });
  await fc.assert(
    fc.property(fc.array(item, { maxLength: 9000, size: "max" }), (items) => {
      expect(runToCompletion(sortInSlices(items, byRank))).toEqual(items.toSorted(byRank));
    }),
    { numRuns: 20 },
  );
});

test("yields after fewer than 30,000 comparisons", () => {
  const items = Array.from({ length: 100_000 }, (_, n) => (n * 7919) % 100_003);
  let comparisons = 0;
  let maxComparisons = 0;
  const slices = sortInSlices(items, (a, b) => {
    comparisons++;
    return a - b;
  });
  for (let step = slices.next(); step.done !== true; step = slices.next()) {
    maxComparisons = Math.max(maxComparisons, comparisons);
    comparisons = 0;
  }
  expect(maxComparisons).toBeGreaterThan(0);
  // Sorting a run of 2048 items takes about 2048 · 11 comparisons.
  expect(maxComparisons).toBeLessThan(30_000);
});

function byRank(a: { readonly rank: number }, b: { readonly rank: number }): number {
  return a.rank - b.rank;
}

test("yields more often if items are expensive to compare", () => {
  const items = Array.from({ length: 100 }, (_, n) => (n * 37) % 101);
  const sorting = () =>
    sortInSlices(
      items,
      (a, b) => a - b,
      () => 1000,
    );
  expect([...sorting()].length).toBeGreaterThan(items.length / 2);
  expect(runToCompletion(sorting())).toEqual(items.toSorted((a, b) => a - b));
});

import { must } from "./assert.ts";
import type { Slices } from "./slices.ts";

/** The number of items that are sorted without yielding. Ten thousand items take a millisecond or two. */
const RUN_LENGTH = 2048;
/** The number of items that are merged per time slice. */
const MERGED_ITEMS_PER_SLICE = 8192;

/**
 * Sorts like `toSorted` (stable, and without changing the input), but yields regularly, because sorting a million items
 * takes a second. `weightOf` lets an item that is slow to compare count as several items.
 */
export function* sortInSlices<T>(
  items: readonly T[],
  compare: (a: T, b: T) => number,
  weightOf: (item: T) => number = () => 1,
): Slices<readonly T[]> {
  let runs: (readonly T[])[] = [];
  for (let from = 0, to = 0; from < items.length; from = to) {
    for (let units = 0; units < RUN_LENGTH && to < items.length; to++) units += weightOf(items[to] as T);
    runs.push(items.slice(from, to).toSorted(compare));
    yield;
  }
  while (runs.length > 1) {
    const mergedRuns: (readonly T[])[] = [];
    for (let index = 0; index < runs.length; index += 2) {
      const right = runs[index + 1];
      mergedRuns.push(right ? yield* mergeRuns(must(runs[index]), right, compare, weightOf) : must(runs[index]));
      yield;
    }
    runs = mergedRuns;
  }
  return runs[0] ?? [];
}

function* mergeRuns<T>(
  left: readonly T[],
  right: readonly T[],
  compare: (a: T, b: T) => number,
  weightOf: (item: T) => number,
): Slices<readonly T[]> {
  const result: T[] = [];
  let [leftIndex, rightIndex, units] = [0, 0, 0];
  while (leftIndex < left.length || rightIndex < right.length) {
    // Taking the left item on a tie makes the sort stable.
    const takesLeft =
      rightIndex >= right.length ||
      (leftIndex < left.length && compare(left[leftIndex] as T, right[rightIndex] as T) <= 0);
    const item = (takesLeft ? left[leftIndex++] : right[rightIndex++]) as T;
    result.push(item);
    units += weightOf(item);
    if (units < MERGED_ITEMS_PER_SLICE) continue;
    units = 0;
    yield;
  }
  return result;
}

/** Returns the first index whose item is not less than `item`. The array must be in ascending order. */
export function lowerBound<T extends string | number>(items: readonly T[], item: T): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((items[middle] as T) < item) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the first index whose item is greater than `item`. */
export function upperBound<T extends string | number>(items: readonly T[], item: T): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((items[middle] as T) <= item) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the first of `count` positions for which `isBefore` is false. It must be false for all later ones too. */
export function partitionPoint(count: number, isBefore: (position: number) => boolean): number {
  let low = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Inserts an item at an index. This is faster than `splice`, which allocates an array for the removed items. */
export function insertAt<T>(array: T[], index: number, item: T): void {
  array.push(item);
  for (let i = array.length - 1; i > index; i--) array[i] = array[i - 1] as T;
  array[index] = item;
}

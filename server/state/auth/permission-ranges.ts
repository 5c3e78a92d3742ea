import { byteString, type ByteString } from "../../lib/base/byte-string.ts";
import { must } from "../../lib/base/assert.ts";

/** The keys with from ≤ key < to. If `to` is undefined, the interval has no upper bound. */
interface Interval {
  readonly from: ByteString;
  readonly to: ByteString | undefined;
}

/** The key or key range of a permission or a request, as the protobuf messages represent it. */
export interface RequestKeyRange {
  readonly key: Uint8Array;
  /** Empty for a single key. A single zero byte means all keys from `key` on. */
  readonly rangeEnd: Uint8Array;
}

/**
 * The keys that a user may access: the union of any number of permissions. Overlapping and adjacent ranges are merged,
 * so that a request may span the ranges of two roles (etcd auth/range_perm_cache.go).
 */
export class PermissionRanges {
  /** The intervals in sorted order. No two overlap or are adjacent. */
  readonly #merged: readonly Interval[];

  constructor(granted: readonly RequestKeyRange[]) {
    this.#merged = merge(granted.map(intervalOf).filter(({ from, to }) => to === undefined || from < to));
  }

  /**
   * Checks whether the whole range is granted. For a range that ends before it begins, only its first key must be
   * granted.
   */
  covers(keys: RequestKeyRange): boolean {
    const { from, to } = intervalOf(keys);
    const interval = this.#lastStartingAtOrBefore(from);
    if (!interval || (interval.to !== undefined && interval.to <= from)) return false;
    return interval.to === undefined || (to !== undefined && to <= interval.to);
  }

  /** Returns the last interval that begins at or before `key`. */
  #lastStartingAtOrBefore(key: ByteString): Interval | undefined {
    let low = 0;
    let high = this.#merged.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (must(this.#merged[middle]).from <= key) low = middle + 1;
      else high = middle;
    }
    return this.#merged[low - 1];
  }
}

/** Checks whether a permission's range is valid: the key is not empty, and the range ends after it. */
export function isValidPermission({ key, rangeEnd }: RequestKeyRange): boolean {
  if (key.length === 0) return false;
  const { from, to } = intervalOf({ key, rangeEnd });
  return to === undefined || from < to;
}

function intervalOf({ key, rangeEnd }: RequestKeyRange): Interval {
  const from = byteString(key);
  if (rangeEnd.length === 0) return { from, to: `${from}\0` };
  return { from, to: rangeEnd.length === 1 && rangeEnd[0] === 0 ? undefined : byteString(rangeEnd) };
}

function merge(intervals: readonly Interval[]): readonly Interval[] {
  const merged: Interval[] = [];
  for (const next of intervals.toSorted((a, b) => (a.from < b.from ? -1 : 1))) {
    const last = merged.at(-1);
    if (!last || (last.to !== undefined && last.to < next.from)) merged.push(next);
    else if (last.to !== undefined && (next.to === undefined || next.to > last.to)) {
      merged[merged.length - 1] = { from: last.from, to: next.to };
    }
  }
  return merged;
}

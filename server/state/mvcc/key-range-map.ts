import type { ByteString } from "../../lib/base/byte-string.ts";
import { LargeMap } from "../../lib/base/large-map.ts";
import { IntervalTree } from "./interval-tree.ts";
import type { KeyRange } from "./key-range.ts";

/**
 * Maps single keys and key ranges to values, and finds those that contain a key without testing the others. Single keys
 * are in a hash map, and ranges in an interval tree.
 */
export class KeyRangeMap<V extends {}> {
  readonly #byKey = new LargeMap<V>();
  readonly #byRange = new IntervalTree<V>();

  /** Returns the value of exactly this range. */
  get({ from, to, isSingle }: KeyRange): V | undefined {
    return isSingle ? this.#byKey.get(from) : this.#byRange.get(from, to);
  }

  /** Adds a range, which must not be in the map yet, and returns its value. */
  add({ from, to, isSingle }: KeyRange, value: V): V {
    if (isSingle) this.#byKey.set(from, value);
    else this.#byRange.add(from, to, value);
    return value;
  }

  /** Removes a range, which must be in the map. */
  remove({ from, to, isSingle }: KeyRange): void {
    if (isSingle) this.#byKey.delete(from);
    else this.#byRange.remove(from, to);
  }

  /** Visits the values of all ranges that contain the key. */
  forEachContaining(key: ByteString, visit: (value: V) => void): void {
    const single = this.#byKey.get(key);
    if (single !== undefined) visit(single);
    this.#byRange.forEachContaining(key, visit);
  }
}

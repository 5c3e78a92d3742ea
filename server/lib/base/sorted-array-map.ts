import { lowerBound } from "./sorted-array.ts";

/**
 * A map that finds its string keys by binary search instead of hashing. An insertion moves all later entries, so it
 * suits a small number of long keys.
 */
export class SortedArrayMap<V> {
  readonly #keys: string[] = [];
  readonly #values: V[] = [];

  get(key: string): V | undefined {
    const index = lowerBound(this.#keys, key);
    return this.#keys[index] === key ? this.#values[index] : undefined;
  }

  /** Sets the value, and returns whether the key is new. */
  set(key: string, value: V): boolean {
    const index = lowerBound(this.#keys, key);
    const replaced = this.#keys[index] === key ? 1 : 0;
    this.#keys.splice(index, replaced, key);
    this.#values.splice(index, replaced, value);
    return replaced === 0;
  }

  /** Deletes the key, and returns whether it was present. */
  delete(key: string): boolean {
    const index = lowerBound(this.#keys, key);
    if (this.#keys[index] !== key) return false;
    this.#keys.splice(index, 1);
    this.#values.splice(index, 1);
    return true;
  }

  /** Returns a copy of the current entries in ascending order of their keys. */
  entries(): readonly (readonly [string, V])[] {
    return this.#keys.map((key, index) => [key, this.#values[index] as V]);
  }
}

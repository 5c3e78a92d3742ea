import { lowerBound } from "./sorted-array.ts";

/** A map that finds its keys by comparing them, not by a hash. An insertion moves all that follow it, so it suits few, long keys. */
export class SortedArrayMap<V> {
  readonly #keys: string[] = [];
  readonly #values: V[] = [];

  get(key: string): V | undefined {
    const index = lowerBound(this.#keys, key);
    return this.#keys[index] === key ? this.#values[index] : undefined;
  }

  /** Whether the key is new. */
  set(key: string, value: V): boolean {
    const index = lowerBound(this.#keys, key);
    const replaced = this.#keys[index] === key ? 1 : 0;
    this.#keys.splice(index, replaced, key);
    this.#values.splice(index, replaced, value);
    return replaced === 0;
  }

  /** Whether it was there. */
  delete(key: string): boolean {
    const index = lowerBound(this.#keys, key);
    if (this.#keys[index] !== key) return false;
    this.#keys.splice(index, 1);
    this.#values.splice(index, 1);
    return true;
  }

  /** As they are now, in ascending order. */
  entries(): readonly (readonly [string, V])[] {
    return this.#keys.map((key, index) => [key, this.#values[index] as V]);
  }
}

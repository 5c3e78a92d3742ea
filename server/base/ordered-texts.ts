import { lowerBound } from "./sorted-array.ts";

/** A map that finds its keys by comparing them, not by a hash. An insertion moves all that follow it, so it suits few, long keys. */
export class OrderedTexts<V> {
  readonly #keys: string[] = [];
  readonly #values: V[] = [];

  get(key: string): V | undefined {
    const at = lowerBound(this.#keys, key);
    return this.#keys[at] === key ? this.#values[at] : undefined;
  }

  /** Whether the key is new. */
  set(key: string, value: V): boolean {
    const at = lowerBound(this.#keys, key);
    const replaced = this.#keys[at] === key ? 1 : 0;
    this.#keys.splice(at, replaced, key);
    this.#values.splice(at, replaced, value);
    return replaced === 0;
  }

  /** Whether it was there. */
  delete(key: string): boolean {
    const at = lowerBound(this.#keys, key);
    if (this.#keys[at] !== key) return false;
    this.#keys.splice(at, 1);
    this.#values.splice(at, 1);
    return true;
  }

  /** As they are now, in ascending order. */
  entries(): readonly (readonly [string, V])[] {
    return this.#keys.map((key, at) => [key, this.#values[at] as V]);
  }
}

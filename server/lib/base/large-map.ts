import { must } from "./assert.ts";
import { SortedArrayMap } from "./sorted-array-map.ts";

/**
 * The maximum number of entries in one shard. V8 moves all entries of a map when the map grows, which takes about 10 ms
 * at this size. A single map is also limited to 2^24 entries.
 */
const MAX_SHARD_ENTRIES = 2 ** 18;
/**
 * V8 hashes a longer string by its length alone (`String::kMaxHashCalcLength`), so all keys of one length would
 * collide.
 */
const MAX_HASHED_LENGTH = 16_383;

/**
 * An unordered map for keys that clients control. It supports any number of entries and keys of any length, and no
 * operation blocks the event loop for long.
 */
export class LargeMap<V extends {}> {
  readonly #shardEntries: number;
  /** There is usually only one shard. */
  readonly #shards: Map<string, V>[] = [new Map()];
  #longKeys: SortedArrayMap<V> | undefined;
  #size = 0;

  constructor(shardEntries = MAX_SHARD_ENTRIES) {
    this.#shardEntries = shardEntries;
  }

  get size(): number {
    return this.#size;
  }

  get(key: string): V | undefined {
    // V8 internalizes a string before it looks it up, even in an empty map. That costs about half a microsecond.
    if (this.#size === 0) return undefined;
    if (key.length > MAX_HASHED_LENGTH) return this.#longKeys?.get(key);
    for (const shard of this.#shards) {
      const value = shard.get(key);
      if (value !== undefined) return value;
    }
    return undefined;
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  set(key: string, value: V): void {
    if (key.length > MAX_HASHED_LENGTH) {
      if ((this.#longKeys ??= new SortedArrayMap()).set(key, value)) this.#size++;
      return;
    }
    let shard = this.#shards.find((candidate) => candidate.has(key));
    if (!shard) {
      shard = this.#shards.find(({ size }) => size < this.#shardEntries);
      if (!shard) this.#shards.push((shard = new Map()));
      this.#size++;
    }
    shard.set(key, value);
  }

  /** Deletes the key, and returns whether it was present. */
  delete(key: string): boolean {
    if (this.#size === 0) return false;
    if (key.length > MAX_HASHED_LENGTH) {
      if (!this.#longKeys?.delete(key)) return false;
      this.#size--;
      return true;
    }
    const index = this.#shards.findIndex((shard) => shard.delete(key));
    if (index < 0) return false;
    this.#size--;
    if (must(this.#shards[index]).size === 0 && this.#shards.length > 1) this.#shards.splice(index, 1);
    return true;
  }

  *[Symbol.iterator](): Generator<readonly [string, V]> {
    for (const shard of this.#shards) yield* shard;
    if (this.#longKeys) yield* this.#longKeys.entries();
  }

  *keys(): Generator<string> {
    for (const shard of this.#shards) yield* shard.keys();
    for (const [key] of this.#longKeys?.entries() ?? []) yield key;
  }

  *values(): Generator<V> {
    for (const shard of this.#shards) yield* shard.values();
    for (const [, value] of this.#longKeys?.entries() ?? []) yield value;
  }
}

import { must } from "./assert.ts";
import { SortedArrayMap } from "./sorted-array-map.ts";

/** Entries of one part. V8 moves all of a map's when it grows, this many in some 10 ms, and takes no more than 2^24. */
const SHARD_ENTRIES = 2 ** 18;
/** V8 hashes a longer string by its length alone (`String::kMaxHashCalcLength`): all keys of one length would collide. */
const MAX_HASHED_LENGTH = 16_383;

/** A map that clients fill: of any size, with keys of their choice, and no entry holds up the others for long. It has no order. */
export class LargeMap<V extends {}> {
  readonly #shardEntries: number;
  /** Most often there is one. */
  readonly #shards: Map<string, V>[] = [new Map()];
  #longKeys: SortedArrayMap<V> | undefined;
  #size = 0;

  constructor(shardEntries = SHARD_ENTRIES) {
    this.#shardEntries = shardEntries;
  }

  get size(): number {
    return this.#size;
  }

  get(key: string): V | undefined {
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

  /** Whether it was there. */
  delete(key: string): boolean {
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

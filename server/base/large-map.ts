import { must } from "./assert.ts";
import { OrderedTexts } from "./ordered-texts.ts";

/** Entries of one part. V8 moves all of a map's when it grows, this many in some 10 ms, and takes no more than 2^24. */
const PART_ENTRIES = 2 ** 18;
/** V8 hashes a longer string by its length alone (`String::kMaxHashCalcLength`): all keys of one length would collide. */
const MAX_HASHED_LENGTH = 16_383;

/** A map that clients fill: of any size, with keys of their choice, and no entry holds up the others for long. It has no order. */
export class LargeMap<V extends {}> {
  readonly #partEntries: number;
  /** Most often there is one. */
  readonly #parts: Map<string, V>[] = [new Map()];
  #long: OrderedTexts<V> | undefined;
  #size = 0;

  constructor(partEntries = PART_ENTRIES) {
    this.#partEntries = partEntries;
  }

  get size(): number {
    return this.#size;
  }

  get(key: string): V | undefined {
    if (key.length > MAX_HASHED_LENGTH) return this.#long?.get(key);
    for (const part of this.#parts) {
      const value = part.get(key);
      if (value !== undefined) return value;
    }
    return undefined;
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  set(key: string, value: V): void {
    if (key.length > MAX_HASHED_LENGTH) {
      if ((this.#long ??= new OrderedTexts()).set(key, value)) this.#size++;
      return;
    }
    let part = this.#parts.find((each) => each.has(key));
    if (!part) {
      part = this.#parts.find(({ size }) => size < this.#partEntries);
      if (!part) this.#parts.push((part = new Map()));
      this.#size++;
    }
    part.set(key, value);
  }

  /** Whether it was there. */
  delete(key: string): boolean {
    if (key.length > MAX_HASHED_LENGTH) {
      if (!this.#long?.delete(key)) return false;
      this.#size--;
      return true;
    }
    const at = this.#parts.findIndex((part) => part.delete(key));
    if (at < 0) return false;
    this.#size--;
    if (must(this.#parts[at]).size === 0 && this.#parts.length > 1) this.#parts.splice(at, 1);
    return true;
  }

  *[Symbol.iterator](): Generator<readonly [string, V]> {
    for (const part of this.#parts) yield* part;
    if (this.#long) yield* this.#long.entries();
  }

  *keys(): Generator<string> {
    for (const part of this.#parts) yield* part.keys();
    for (const [key] of this.#long?.entries() ?? []) yield key;
  }

  *values(): Generator<V> {
    for (const part of this.#parts) yield* part.values();
    for (const [, value] of this.#long?.entries() ?? []) yield value;
  }
}

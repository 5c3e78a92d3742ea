import type { Revision } from "../base/ids.ts";
import { Slab } from "../base/slab.ts";
import { RecordColumns } from "./record-columns.ts";
import { RevisionMap } from "./revision-map.ts";

/** What the cache may hold if nothing else is said. */
export const DEFAULT_CACHE_BYTES = 32 * 1024 * 1024;

/** What an entry costs besides its record: map slot and array object. */
const ENTRY_OVERHEAD = 128;

/** A cache that nobody asks keeps this part of what it may: the last writes, for a reader who may come. */
const UNASKED_SHARE = 1 / 4;

/**
 * Stored records (raw bytes) of recent and hot revisions, bounded in bytes. Two generations: what is used moves
 * to the young one; when that has half of the bytes, the old one is dropped as a whole and the young one becomes
 * old. Nearly as good as LRU, without a list to keep.
 */
export class ValueCache {
  readonly #maxYoungBytes: number;
  #young = new Generation();
  #old = new Generation();
  #youngBytes = 0;
  #oldBytes = 0;
  /** Generations that have begun since somebody last asked for a record. */
  #unaskedTurns = Infinity;

  constructor(maxBytes: number = DEFAULT_CACHE_BYTES) {
    this.#maxYoungBytes = maxBytes / 2;
  }

  get bytes(): number {
    return this.#youngBytes + this.#oldBytes;
  }

  get(main: Revision, sub: number): Uint8Array | undefined {
    this.#unaskedTurns = 0;
    const record = this.#young.get(main, sub);
    if (record) return record;
    const old = this.#old.get(main, sub);
    if (old) this.setCopy(main, sub, old);
    return old;
  }

  /** The same for a large read, whose records do not count as used: it would copy a whole generation, and push out the other one. */
  peek(main: Revision, sub: number): Uint8Array | undefined {
    this.#unaskedTurns = 0;
    return this.#young.get(main, sub) ?? this.#old.get(main, sub);
  }

  /** For a record that may be a small part of something large. Copies share slabs: V8 frees buffers one by one, while the loop waits. */
  setCopy(main: Revision, sub: number, record: Uint8Array): void {
    if (this.#makeRoom(main, sub, record)) this.#young.set(main, sub, this.#young.copies.copyOf(record));
  }

  /** For a record that has just been written. */
  set(main: Revision, sub: number, record: Uint8Array): void {
    if (this.#makeRoom(main, sub, record)) this.#young.set(main, sub, record);
  }

  /** False: the young generation has the record already, or it is larger than half of the cache. */
  #makeRoom(main: Revision, sub: number, record: Uint8Array): boolean {
    const bytes = record.length + ENTRY_OVERHEAD;
    if (bytes > this.#maxYoungBytes || this.#young.get(main, sub)) return false;
    const maxBytes = this.#maxYoungBytes * (this.#unaskedTurns < 2 ? 1 : UNASKED_SHARE);
    if (this.#youngBytes > 0 && this.#youngBytes + bytes > maxBytes) this.#turn();
    this.#youngBytes += bytes;
    return true;
  }

  #turn(): void {
    this.#unaskedTurns++;
    this.#old = this.#young;
    this.#oldBytes = this.#youngBytes;
    this.#young = new Generation();
    this.#youngBytes = 0;
  }
}

/** What is written comes in order, and is most of it. */
class Generation {
  readonly copies = new Slab();
  readonly #inOrder = new RecordColumns();
  readonly #others = new RevisionMap<Uint8Array>();

  get(main: Revision, sub: number): Uint8Array | undefined {
    // None of the others comes after the last one in order.
    if (this.#inOrder.isNext(main, sub)) return undefined;
    return this.#others.get(main, sub) ?? this.#inOrder.get(main, sub);
  }

  set(main: Revision, sub: number, record: Uint8Array): void {
    if (this.#inOrder.isNext(main, sub)) this.#inOrder.append(main, sub, record);
    else this.#others.set(main, sub, record);
  }
}

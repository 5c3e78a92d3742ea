import type { Revision } from "../../lib/base/ids.ts";
import { Slab } from "../../lib/base/slab.ts";
import { RecordTable } from "./record-table.ts";

/** The memory overhead of an entry: two to four slots in the table. */
const ENTRY_OVERHEAD_BYTES = 96;

/** The cache may always have this size, so that a watcher finds the previous values of the latest writes. */
const MIN_LIMIT_BYTES = 2 * 1024 * 1024;
/** The size of one of the cache's two generations before any cache miss. */
const INITIAL_GENERATION_BYTES = 8 * 1024 * 1024;
/**
 * The fraction of its size to which the cache shrinks while it is not being read. It keeps that much so that a future
 * reader still finds the latest writes.
 */
const UNREAD_SIZE_FRACTION = 1 / 4;
/** The fraction of the cache's growth that remains after a generation without misses. */
const GROWTH_DECAY = 7 / 8;
/**
 * A generation that holds more than `MAX_SMALL_BUFFERS_BYTES` copies all further records into slabs of this size. glibc
 * maps such a block separately unless its heap has that much free space, and then returns it to the kernel when it is
 * freed. Small buffers would enlarge that heap, which seldom shrinks.
 */
const LARGE_SLAB_BYTES = 32 * 1024 * 1024;
const MAX_SMALL_BUFFERS_BYTES = 16 * 1024 * 1024;

/**
 * Caches the stored records (raw bytes) of recent and frequently read revisions, up to a limit in bytes.
 *
 * There are two generations. A record that is used moves to the young generation. When the young generation is full, it
 * replaces the old generation, which is dropped. This is nearly as good as LRU, and needs no list.
 *
 * The cache starts small, and grows by the size of each record that a read had to fetch. Each write cancels as much of
 * that growth in the current generation, because an update usually fetches the record that it then replaces, and no
 * later read needs that record. The cache shrinks again under a write-only workload.
 */
export class ValueCache {
  readonly #maxGenerationBytes: number;
  #limitBytes = Infinity;
  #young: Generation;
  #old: Generation;
  /** The number of bytes that cache misses have added to the size of a generation. */
  #growthBytes = 0;
  /** The part of that growth that comes from the current generation. */
  #recentGrowthBytes = 0;
  #hasMissed = false;
  /** The number of generations that have begun since the last read. */
  #unreadGenerations = Infinity;

  constructor(maxBytes: number) {
    this.#maxGenerationBytes = maxBytes / 2;
    this.#young = new Generation(this.#maxGenerationBytes);
    this.#old = new Generation(0);
  }

  get bytes(): number {
    return this.#young.bytes + this.#old.bytes;
  }

  /** Checks whether this many records of this total size fit into one generation. */
  canHold(records: number, bytes: number): boolean {
    return bytes + records * ENTRY_OVERHEAD_BYTES <= Math.min(this.#maxGenerationBytes, this.#limitBytes / 2);
  }

  /** Sets the memory that others leave to the cache, and drops the generations that exceed it. */
  limitTo(bytes: number): void {
    this.#limitBytes = Math.max(bytes, MIN_LIMIT_BYTES);
    if (this.bytes <= this.#limitBytes) return;
    this.#old = new Generation(0);
    if (this.bytes > this.#limitBytes) this.#young = new Generation(this.#maxGenerationBytes);
  }

  get(main: Revision, sub: number): Uint8Array | undefined {
    this.#unreadGenerations = 0;
    const record = this.#young.records.get(main, sub);
    if (record) return record;
    const old = this.#old.records.get(main, sub);
    if (old) this.#addCopy(main, sub, old);
    return old;
  }

  /** Like `get`, but does not count as a use. A large read would otherwise copy one generation and evict the other. */
  peek(main: Revision, sub: number): Uint8Array | undefined {
    this.#unreadGenerations = 0;
    return this.#young.records.get(main, sub) ?? this.#old.records.get(main, sub);
  }

  /** Adds a copy of a record that a read had to fetch, and lets the cache grow by the record's size. */
  setFetched(main: Revision, sub: number, record: Uint8Array): void {
    this.#hasMissed = true;
    this.#grow(Math.min(record.length + ENTRY_OVERHEAD_BYTES, this.#maxGenerationBytes - this.#growthBytes));
    this.#addCopy(main, sub, record);
  }

  /** Adds a record that has just been written. */
  set(main: Revision, sub: number, record: Uint8Array): void {
    if (this.#recentGrowthBytes > 0)
      this.#grow(-Math.min(record.length + ENTRY_OVERHEAD_BYTES, this.#recentGrowthBytes));
    if (!this.#reserve(main, sub, record)) return;
    this.#young.records.add(main, sub, this.#young.isLarge ? this.#young.copyOf(record) : record);
  }

  /** Drops all records, and returns to the initial size. */
  clear(): void {
    this.#growthBytes = 0;
    this.#recentGrowthBytes = 0;
    this.#young = new Generation(this.#maxGenerationBytes);
    this.#old = new Generation(0);
  }

  #grow(bytes: number): void {
    this.#growthBytes += bytes;
    this.#recentGrowthBytes += bytes;
  }

  /**
   * Adds a copy of a record, because the original may be a small part of a large buffer. The copies are allocated from
   * a few shared buffers, because V8 blocks the event loop to free each buffer.
   */
  #addCopy(main: Revision, sub: number, record: Uint8Array): void {
    if (this.#reserve(main, sub, record)) this.#young.records.add(main, sub, this.#young.copyOf(record));
  }

  /**
   * Adds a record's size to the young generation, after starting a new generation if the current one is full. Returns
   * false if the young generation already has the record, or if the record is larger than half the cache.
   */
  #reserve(main: Revision, sub: number, record: Uint8Array): boolean {
    const bytes = record.length + ENTRY_OVERHEAD_BYTES;
    if (bytes > this.#maxGenerationBytes || this.#young.records.has(main, sub)) return false;
    if (this.#young.bytes > 0 && this.#young.bytes + bytes > this.#generationBytes) this.#rotate();
    this.#young.bytes += bytes;
    return true;
  }

  get #generationBytes(): number {
    const bytes = Math.min(
      this.#maxGenerationBytes,
      this.#limitBytes / 2,
      INITIAL_GENERATION_BYTES + this.#growthBytes,
    );
    return this.#unreadGenerations < 2 ? bytes : bytes * UNREAD_SIZE_FRACTION;
  }

  #rotate(): void {
    if (!this.#hasMissed) this.#growthBytes *= GROWTH_DECAY;
    this.#hasMissed = false;
    this.#recentGrowthBytes = 0;
    this.#unreadGenerations++;
    this.#old = this.#young.bytes > this.#limitBytes / 2 ? new Generation(0) : this.#young;
    this.#young = new Generation(this.#maxGenerationBytes);
  }
}

class Generation {
  readonly records: RecordTable;
  bytes = 0;
  readonly #smallSlab = new Slab();
  readonly #largeSlab = new Slab(Infinity, LARGE_SLAB_BYTES);

  constructor(maxBytes: number) {
    this.records = new RecordTable(maxBytes);
  }

  get isLarge(): boolean {
    return this.bytes > MAX_SMALL_BUFFERS_BYTES;
  }

  copyOf(record: Uint8Array): Uint8Array {
    return (this.isLarge ? this.#largeSlab : this.#smallSlab).copyOf(record);
  }
}

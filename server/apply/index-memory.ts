import { PRIVATE_BUCKET, PRIVATE_ROWS } from "../backend/buckets.ts";
import type { WriteBuffer } from "../backend/write-buffer.ts";
import { ExplainedError } from "../base/explained-error.ts";
import type { Lessor } from "../lease/lessor.ts";
import { deletionBytes, MAX_INDEX_SHARE, MIN_DELETION_BYTES, MIN_LIVE_KEY_BYTES } from "../memory/limits.ts";
import type { Mvcc } from "../mvcc/mvcc.ts";

/**
 * Leases are on V8's heap, which may use only half of the memory. They get extra weight, so that startup aborts before
 * the heap is full.
 */
const LEASE_MEMORY_FACTOR_AT_LOAD = 1.5;
/** The value cache keeps this fraction of its limit, however large the index is. */
const MIN_CACHE_SHARE = 1 / 8;
/**
 * A deletion may use only this fraction of the unused memory, because the previous deletion's garbage may not have been
 * collected yet.
 */
const DELETION_SHARE = 1 / 2;
/** Rows that wait for a flush may use this fraction of the free memory. */
const WRITE_BUFFER_SHARE = 1 / 4;

interface IndexMemoryComponents {
  readonly mvcc: Mvcc;
  readonly lessor: Lessor;
  readonly buffer: WriteBuffer;
}

/**
 * Divides a member's data memory among the key index and leases, the value cache, and deletions in progress. Every
 * figure is computed in O(1). The figures differ between members, so they must never affect what an entry changes.
 */
export class IndexMemory {
  readonly #components: IndexMemoryComponents;
  readonly #dataBytes: number;
  /** The member raises NOSPACE when `bytes` reaches this. */
  readonly limitBytes: number;
  #hasCausedNoSpaceAlarm = false;

  constructor(components: IndexMemoryComponents, dataBytes: number) {
    this.#components = components;
    this.#dataBytes = dataBytes;
    this.limitBytes = dataBytes * MAX_INDEX_SHARE;
  }

  /** The memory of the index and the leases, including what must stay free to delete them. */
  get usedBytes(): number {
    const { mvcc, lessor } = this.#components;
    const indexBytes = Math.max(mvcc.index.bytes, mvcc.keyCount * MIN_LIVE_KEY_BYTES);
    const { bytes, reservedKeys, meanKeyLength } = lessor.memory;
    return indexBytes + bytes + deletionBytes(reservedKeys, meanKeyLength);
  }

  get isFull(): boolean {
    return this.usedBytes >= this.limitBytes;
  }

  /** The fraction of its limit that the value cache may use. It shrinks once the index is half full. */
  get cacheShare(): number {
    return Math.max(MIN_CACHE_SHARE, Math.min(1, 2 * (1 - this.usedBytes / this.limitBytes)));
  }

  /** The memory that the deletions of one request may use until they are flushed. */
  get deletionBudgetBytes(): number {
    const { mvcc, lessor } = this.#components;
    const unusedBytes = this.#dataBytes - mvcc.index.bytes - lessor.memory.bytes - mvcc.cacheBytes;
    return Math.max(MIN_DELETION_BYTES, unusedBytes * DELETION_SHARE);
  }

  /** Whether applying must wait for a flush, so that large deletions do not add up. */
  get needsFlush(): boolean {
    const unflushedBytes = deletionBytes(this.#components.buffer.activeRows, 0);
    return unflushedBytes > MIN_DELETION_BYTES && unflushedBytes > this.deletionBudgetBytes * WRITE_BUFFER_SHARE;
  }

  /** Whether memory caused this member's NOSPACE alarm. It is stored, because the index is smaller after a restart. */
  get hasCausedNoSpaceAlarm(): boolean {
    return this.#hasCausedNoSpaceAlarm;
  }

  setCausedNoSpaceAlarm(hasCaused: boolean): void {
    if (hasCaused === this.#hasCausedNoSpaceAlarm) return;
    this.#hasCausedNoSpaceAlarm = hasCaused;
    if (hasCaused) this.#components.buffer.put(PRIVATE_BUCKET, PRIVATE_ROWS.memoryAlarm, Uint8Array.of(1));
    else this.#components.buffer.delete(PRIVATE_BUCKET, PRIVATE_ROWS.memoryAlarm);
  }

  /** Restores `hasCausedNoSpaceAlarm` when the loader finds its row in the store. */
  loadCausedNoSpaceAlarm(): void {
    this.#hasCausedNoSpaceAlarm = true;
  }

  /**
   * Checks whether the data loaded so far fits in memory. `pendingBytes` covers keys that are not attached to their
   * leases yet.
   */
  loadedDataFits(pendingBytes: number): boolean {
    const { mvcc, lessor } = this.#components;
    return mvcc.index.bytes + (lessor.memory.bytes + pendingBytes) * LEASE_MEMORY_FACTOR_AT_LOAD <= this.#dataBytes;
  }

  /** Throws unless `fitsLoaded` is true, so that the member exits with a clear error before the kernel kills it. */
  checkLoadedDataFits(pendingBytes: number): void {
    if (this.loadedDataFits(pendingBytes)) return;
    const { mvcc, lessor } = this.#components;
    throw new ExplainedError(
      `the key index does not fit in memory: the first ${mvcc.keyCount} keys and ${lessor.leaseCount} leases fill the ` +
        `${Math.round(this.#dataBytes / 2 ** 20)} MiB that this member has for data; ` +
        "raise its memory limit and start it again",
    );
  }
}

import { PRIVATE_BUCKET, PRIVATE_ROWS } from "../../storage/backend/buckets.ts";
import type { WriteBuffer } from "../../storage/backend/write-buffer.ts";
import { ExplainedError } from "../../lib/base/explained-error.ts";
import type { Lessor } from "../lease/lessor.ts";
import { MAX_INDEX_SHARE, MIN_LIVE_KEY_BYTES } from "../../lib/memory/limits.ts";
import type { Mvcc } from "../mvcc/mvcc.ts";

/**
 * The factor by which the memory of leases is multiplied while a store is loaded. Leases are on V8's heap, which may
 * use only half of the memory. Overestimating them makes startup fail before the heap is full.
 */
const LEASE_MEMORY_FACTOR_AT_LOAD = 1.5;

interface IndexMemoryComponents {
  readonly mvcc: Mvcc;
  readonly lessor: Lessor;
  readonly buffer: WriteBuffer;
}

/**
 * Tracks the memory of the key index and the leases. When they reach `limitBytes`, which is half of the memory for data,
 * the member raises a NOSPACE alarm.
 *
 * Every value is computed in O(1). The values differ between members, so they must never affect what a log entry
 * changes.
 */
export class IndexMemory {
  readonly #components: IndexMemoryComponents;
  readonly #dataBytes: number;
  /** The limit for `usedBytes`. The member raises a NOSPACE alarm when it is reached. */
  readonly limitBytes: number;
  #hasCausedNoSpaceAlarm = false;

  constructor(components: IndexMemoryComponents, dataBytes: number) {
    this.#components = components;
    this.#dataBytes = dataBytes;
    this.limitBytes = dataBytes * MAX_INDEX_SHARE;
  }

  /**
   * The estimated memory of the key index and the leases. It includes headroom for deleting keys: each live key counts
   * as at least `MIN_LIVE_KEY_BYTES`.
   */
  get usedBytes(): number {
    const { mvcc, lessor } = this.#components;
    return Math.max(mvcc.index.bytes, mvcc.keyCount * MIN_LIVE_KEY_BYTES) + lessor.memory.bytes;
  }

  get isFull(): boolean {
    return this.usedBytes >= this.limitBytes;
  }

  /**
   * Whether this member raised its NOSPACE alarm because `usedBytes` reached the limit. The flag is persisted, because
   * the index is smaller after a restart and may then be below the limit.
   */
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
   * Checks whether the index and the leases that have been loaded so far fit in the data memory. `pendingBytes` is the
   * additional memory needed to attach the loaded keys to their leases.
   */
  loadedDataFits(pendingBytes: number): boolean {
    const { mvcc, lessor } = this.#components;
    return mvcc.index.bytes + (lessor.memory.bytes + pendingBytes) * LEASE_MEMORY_FACTOR_AT_LOAD <= this.#dataBytes;
  }

  /**
   * Throws if the data loaded so far does not fit in memory, so that the member exits with a clear error before the
   * kernel kills it.
   */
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

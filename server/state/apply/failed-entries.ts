import type { Index } from "../../lib/base/ids.ts";
import { PRIVATE_BUCKET, PRIVATE_ROWS } from "../../storage/backend/buckets.ts";
import { readUint64, uint64Bytes } from "../../storage/backend/uint64.ts";
import type { WriteBuffer } from "../../storage/backend/write-buffer.ts";

/** The maximum number of failed entries that are recorded. The newest are kept. */
const MAX_ENTRIES = 64;
const INDEX_BYTES = 8;

/**
 * The log entries that the members skipped because a bug prevented their evaluation. The list is persisted across
 * restarts, because a lagging member that reaches such an entry later asks its peers whether they skipped it.
 */
export class FailedEntries {
  readonly #buffer: WriteBuffer;
  #indexes: readonly Index[] = [];
  #divergedAt: Index | undefined;

  constructor(buffer: WriteBuffer) {
    this.#buffer = buffer;
  }

  load(row: Uint8Array): void {
    const count = Math.floor(row.length / INDEX_BYTES);
    this.#indexes = Array.from({ length: count }, (_, position) => readUint64(row.subarray(position * INDEX_BYTES)));
  }

  loadDivergence(row: Uint8Array): void {
    this.#divergedAt = readUint64(row);
  }

  /**
   * The index of an entry that this member applied but most others could not, which means that this member's data has
   * diverged. Undefined if there is no such entry. The index is persisted across restarts.
   */
  get divergedAt(): Index | undefined {
    return this.#divergedAt;
  }

  recordDivergence(index: Index): void {
    this.#divergedAt = index;
    this.#buffer.put(PRIVATE_BUCKET, PRIVATE_ROWS.divergedAt, uint64Bytes(index));
  }

  /** The indexes of the failed entries, in ascending order. */
  get list(): readonly Index[] {
    return this.#indexes;
  }

  /** Whether an entry is so old that the list may have dropped it. */
  mayHaveDropped(index: Index): boolean {
    return this.#indexes.length >= MAX_ENTRIES && this.#indexes.every((kept) => kept > index);
  }

  add(index: Index): void {
    this.#indexes = [...this.#indexes, index].slice(-MAX_ENTRIES);
    const row = new Uint8Array(this.#indexes.length * INDEX_BYTES);
    for (const [position, failedIndex] of this.#indexes.entries())
      row.set(uint64Bytes(failedIndex), position * INDEX_BYTES);
    this.#buffer.put(PRIVATE_BUCKET, PRIVATE_ROWS.failedEntries, row);
  }
}

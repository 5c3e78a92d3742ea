import type { Index } from "../base/ids.ts";
import { PRIVATE, PRIVATE_ROWS } from "../backend/buckets.ts";
import { readUint64, uint64Bytes } from "../backend/uint64.ts";
import type { WriteBuffer } from "../backend/write-buffer.ts";

/** Entries remembered, at most: the newest. */
const MAX_ENTRIES = 64;
const INDEX_BYTES = 8;

/**
 * Entries of the log that changed nothing because no member could work them out. They outlast a restart, since a member
 * that comes to such an entry later asks the others what became of it.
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

  /** An entry that this member has applied and most others could not: its data is another, also after a restart. */
  get divergedAt(): Index | undefined {
    return this.#divergedAt;
  }

  recordDivergence(index: Index): void {
    this.#divergedAt = index;
    this.#buffer.put(PRIVATE, PRIVATE_ROWS.divergedAt, uint64Bytes(index));
  }

  /** In ascending order. */
  get list(): readonly Index[] {
    return this.#indexes;
  }

  add(index: Index): void {
    this.#indexes = [...this.#indexes, index].slice(-MAX_ENTRIES);
    const row = new Uint8Array(this.#indexes.length * INDEX_BYTES);
    for (const [position, failedIndex] of this.#indexes.entries())
      row.set(uint64Bytes(failedIndex), position * INDEX_BYTES);
    this.#buffer.put(PRIVATE, PRIVATE_ROWS.failedEntries, row);
  }
}

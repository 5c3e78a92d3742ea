const PAGE_BYTES = 4096;
/** What an etcd without keys occupies. */
const BASE_BYTES = 5 * PAGE_BYTES;
/** What of a page rows fill: bbolt leaves 10 % free in the key bucket. */
const PAGE_FILL = 3686;
/** The element header of a row in a bbolt page. */
const ROW_OVERHEAD = 16;

/**
 * The size of the database as quota sees it. LevelDB's files say nothing about that, so we count the rows and
 * put them into imagined pages of 4 KiB: deleting leaves free pages behind, which only `defragment` gives back.
 */
export class SizeAccounting {
  #rowBytes = 0;
  #rows = 0;
  #addedRows = 0;
  #dbSize = BASE_BYTES;

  /** Grows with writes, shrinks only by `defragment`. */
  get dbSize(): number {
    return this.#dbSize;
  }

  /** Shrinks by compaction too. */
  get dbSizeInUse(): number {
    return BASE_BYTES + Math.floor(this.#rowBytes / PAGE_FILL) * PAGE_BYTES;
  }

  get rows(): number {
    return this.#rows;
  }

  /** The bytes of those rows' keys and values. */
  get bytes(): number {
    return this.#rowBytes - this.#rows * ROW_OVERHEAD;
  }

  /** Also those that are gone. */
  get addedRows(): number {
    return this.#addedRows;
  }

  /** Rows of so many bytes in all (keys and values) are there from now on. */
  added(rowBytes: number, rows = 1): void {
    this.#rowBytes += rowBytes + rows * ROW_OVERHEAD;
    this.#rows += rows;
    this.#addedRows += rows;
    this.#grow(this.dbSizeInUse);
  }

  removed(rowBytes: number): void {
    this.#rowBytes -= rowBytes + ROW_OVERHEAD;
    this.#rows--;
  }

  defragment(): void {
    this.#dbSize = this.dbSizeInUse;
  }

  /**
   * After the last row is loaded: the size that was written down before the restart. Free pages are not in the rows, and what was
   * loaded only to be dropped again, as compacted versions of a saved index are, has taken none.
   */
  restore(dbSize: number): void {
    this.#dbSize = Math.max(dbSize, this.dbSizeInUse);
  }

  #grow(dbSize: number): void {
    if (dbSize > this.#dbSize) this.#dbSize = dbSize;
  }
}

const PAGE_BYTES = 4096;
/** What an etcd without keys occupies. */
const BASE_BYTES = 5 * PAGE_BYTES;
/** What of a page rows fill: bbolt leaves 10 % free in the key bucket. */
const PAGE_FILL_BYTES = 3686;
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
  #allocatedDbSize = BASE_BYTES;
  #isCompacting = false;

  get dbSize(): number {
    return this.#isCompacting ? Math.max(this.#allocatedDbSize, this.dbSizeInUse) : this.#allocatedDbSize;
  }

  /**
   * The part of `dbSize` that only `defragment` lowers. Writes during a compaction take the pages that it is about to free.
   * The size therefore does not depend on how far compactions lag behind, as they do on a member that is catching up.
   */
  get allocatedDbSize(): number {
    return this.#allocatedDbSize;
  }

  /** Shrinks by compaction too. */
  get dbSizeInUse(): number {
    return BASE_BYTES + Math.floor(this.#rowBytes / PAGE_FILL_BYTES) * PAGE_BYTES;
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
  addRows(rowBytes: number, rows = 1): void {
    this.#rowBytes += rowBytes + rows * ROW_OVERHEAD;
    this.#rows += rows;
    this.#addedRows += rows;
    this.#grow();
  }

  removeRow(rowBytes: number): void {
    this.#rowBytes -= rowBytes + ROW_OVERHEAD;
    this.#rows--;
  }

  defragment(): void {
    this.#allocatedDbSize = Math.min(this.#allocatedDbSize, this.dbSizeInUse);
  }

  /** Whether any compaction is scheduled and not finished. */
  setCompacting(isCompacting: boolean): void {
    this.#isCompacting = isCompacting;
    this.#grow();
  }

  /**
   * After the last row is loaded: the size that was written down before the restart. Free pages are not in the rows, and what was
   * loaded only to be dropped again, as compacted versions of a saved index are, has taken none.
   */
  restore(dbSize: number): void {
    this.#allocatedDbSize = this.sizeAfterRestore(dbSize);
  }

  /** The lasting size that a restart would give the current rows, if the store held `dbSize`. */
  sizeAfterRestore(dbSize: number): number {
    return Math.max(dbSize, this.#isCompacting ? BASE_BYTES : this.dbSizeInUse);
  }

  #grow(): void {
    this.#allocatedDbSize = this.sizeAfterRestore(this.#allocatedDbSize);
  }
}

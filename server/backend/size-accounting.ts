const PAGE_BYTES = 4096;
/** The size of an etcd database without keys. */
const BASE_BYTES = 5 * PAGE_BYTES;
/** The bytes of a page that rows fill. bbolt leaves 10% free in the key bucket. */
const PAGE_FILL_BYTES = 3686;
/** The element header of a row in a bbolt page. */
const ROW_OVERHEAD_BYTES = 16;

/**
 * Tracks the database size that counts against the quota. LevelDB's file sizes do not reflect it, so this class counts
 * the rows and models them as 4 KiB pages. Deleting leaves free pages, which only `defragment` reclaims.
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

  /** The size without free pages. Unlike `dbSize`, it also shrinks with a compaction. */
  get dbSizeInUse(): number {
    return BASE_BYTES + Math.floor(this.#rowBytes / PAGE_FILL_BYTES) * PAGE_BYTES;
  }

  get rows(): number {
    return this.#rows;
  }

  /** The total bytes of the current rows' keys and values. */
  get bytes(): number {
    return this.#rowBytes - this.#rows * ROW_OVERHEAD_BYTES;
  }

  /** The number of rows ever added, including those that have been removed. */
  get addedRows(): number {
    return this.#addedRows;
  }

  /** Records that rows were added. `rowBytes` is the total size of their keys and values. */
  addRows(rowBytes: number, rows = 1): void {
    this.#rowBytes += rowBytes + rows * ROW_OVERHEAD_BYTES;
    this.#rows += rows;
    this.#addedRows += rows;
    this.#grow();
  }

  removeRow(rowBytes: number): void {
    this.#rowBytes -= rowBytes + ROW_OVERHEAD_BYTES;
    this.#rows--;
  }

  defragment(): void {
    this.#allocatedDbSize = Math.min(this.#allocatedDbSize, this.dbSizeInUse);
  }

  /** Sets whether any compaction is scheduled and not finished. */
  setCompacting(isCompacting: boolean): void {
    this.#isCompacting = isCompacting;
    this.#grow();
  }

  /**
   * Restores the size that was saved before the restart. Call it after the last row is loaded. The rows alone do not
   * give the size: they do not include free pages, and rows that were loaded only to be dropped again, such as
   * compacted versions in a saved index, took no pages.
   */
  restore(dbSize: number): void {
    this.#allocatedDbSize = this.sizeAfterRestore(dbSize);
  }

  /** Returns the `allocatedDbSize` that a restart would give the current rows, if the saved size were `dbSize`. */
  sizeAfterRestore(dbSize: number): number {
    return Math.max(dbSize, this.#isCompacting ? BASE_BYTES : this.dbSizeInUse);
  }

  #grow(): void {
    this.#allocatedDbSize = this.sizeAfterRestore(this.#allocatedDbSize);
  }
}

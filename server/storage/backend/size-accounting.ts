const PAGE_BYTES = 4096;
/** The size of an etcd database without keys. */
const BASE_BYTES = 5 * PAGE_BYTES;
/** The number of bytes per page that hold rows. bbolt leaves 10% of each page free in the key bucket. */
const PAGE_FILL_BYTES = 3686;
/** The element header of a row in a bbolt page. */
const ROW_OVERHEAD_BYTES = 16;

/**
 * Tracks the database size that counts against the quota. LevelDB's file sizes are not suitable for that, so this class
 * counts the rows and estimates how many 4 KiB pages they would fill in etcd's bbolt database. Deleting rows leaves
 * free pages, which only `defragment` reclaims.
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
   * The part of `dbSize` that only `defragment` lowers. It does not grow during a compaction, because new writes are
   * assumed to reuse the pages that the compaction is about to free. The size therefore stays the same even if
   * compactions lag, as they do on a member that is catching up.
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
   * Restores the size that was saved before the restart. Call it after the last row is loaded. The size cannot be
   * computed from the loaded rows, for two reasons. The rows do not include free pages. Also, some rows are loaded only
   * to be dropped again and occupied no pages, such as the compacted versions in a saved index.
   */
  restore(dbSize: number): void {
    this.#allocatedDbSize = this.sizeAfterRestore(dbSize);
  }

  /**
   * Returns the `allocatedDbSize` that the current rows would have after a restart, if the saved size were `dbSize`.
   */
  sizeAfterRestore(dbSize: number): number {
    return Math.max(dbSize, this.#isCompacting ? BASE_BYTES : this.dbSizeInUse);
  }

  #grow(): void {
    this.#allocatedDbSize = this.sizeAfterRestore(this.#allocatedDbSize);
  }
}

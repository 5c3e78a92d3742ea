import { KEY_PREFIX } from "../backend/buckets.ts";
import type { RowStore, StoreOperation, StoreRow } from "../backend/store.ts";
import { decodePointer, encodePointer, isPointerRow, type ValuePointer } from "../backend/value-pointer.ts";
import { equalBytes } from "../../lib/base/bytes.ts";
import { unlessUnreadable } from "../../lib/ports/damage-error.ts";
import { DiskError, storeClosedError } from "../../lib/ports/disk-error.ts";
import type { FileTable } from "./file-table.ts";
import type { PointerCache } from "./pointer-cache.ts";
import { isPointer, lookUpRows } from "./row-lookup.ts";
import { ValueAppender } from "./value-appender.ts";
import type { ValueFileOptions } from "./value-file-options.ts";

/** The number of rows that are looked up in one call, so that their results do not block the event loop. */
const LOOKUP_ROWS = 500;

/** A row that a collection has read, and the record that the row holds or points to. */
export interface MovedRecord {
  readonly row: StoreRow;
  readonly record: Uint8Array;
}

/**
 * Makes every change to a store with value files, one at a time. It appends and syncs the records first. It then writes
 * one batch with their pointers and the file table's changes, which is the commit point. After a failure, all later
 * changes fail too, because they would leave a gap.
 */
export class BatchWriter {
  readonly #rows: RowStore;
  readonly #table: FileTable;
  readonly #pointerCache: PointerCache;
  readonly #options: ValueFileOptions;
  readonly #appender: ValueAppender;
  #lastChange: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(rows: RowStore, table: FileTable, pointerCache: PointerCache, options: ValueFileOptions) {
    this.#pointerCache = pointerCache;
    this.#rows = rows;
    this.#table = table;
    this.#options = options;
    this.#appender = new ValueAppender(options, table);
  }

  /** Checks whether a value belongs in a value file. A value that looks like a pointer always does. */
  isLarge(key: Uint8Array, value: Uint8Array): boolean {
    if (key[0] !== KEY_PREFIX) return false;
    return value.length >= this.#options.limits.minValueBytes || isPointerRow(key, value);
  }

  /**
   * Writes a batch. It assumes that a put replaces no record, because each revision is written once. A replaced record
   * counts as live until a collection takes its file.
   */
  write(operations: readonly StoreOperation[], sync: boolean): Promise<void> {
    return this.#enqueue(async () => {
      const deleted = await this.#findDeletedPointers(operations);
      const records: Uint8Array[] = [];
      for (const { key, value } of operations) if (value && this.isLarge(key, value)) records.push(value);
      const pointers = await this.#appender.append(records);
      for (const pointer of deleted) this.#table.removePointer(pointer);
      let next = 0;
      const batch = operations.map((operation) =>
        operation.value && this.isLarge(operation.key, operation.value)
          ? this.#pointTo(operation.key, pointers[next++] as ValuePointer)
          : operation,
      );
      await this.#commit(batch, sync);
    });
  }

  /**
   * Moves records to the active file, except those whose rows have changed since they were read. Returns false if the
   * disk is full or a row is unreadable. Nothing has moved in that case, and the store stays usable.
   */
  move(records: readonly MovedRecord[]): Promise<boolean> {
    return this.#enqueue(async () => {
      const current = await this.#rows.getMany(records.map(({ row }) => row[0])).catch(unlessUnreadable);
      if (!current) return false;
      const unchanged = records.filter(({ row }, index) => current[index] && equalBytes(current[index], row[1]));
      const pointers = await this.#appender.append(unchanged.map(({ record }) => record)).catch((error: unknown) => {
        if (!(error instanceof DiskError && error.isFull)) throw error;
      });
      if (!pointers) return false;
      const batch = unchanged.map(({ row: [key, value] }, index) => {
        if (isPointerRow(key, value)) this.#table.removePointer(decodePointer(value));
        return this.#pointTo(key, pointers[index] as ValuePointer);
      });
      await this.#commit(batch, true);
      return true;
    });
  }

  /** Seals the active file if it is one of these files, so that they receive no more records. */
  seal(files: ReadonlySet<number>): Promise<void> {
    return this.#enqueue(async () => {
      if (files.has(this.#appender.activeFile)) await this.#appender.seal();
    });
  }

  /**
   * Durably drops files from the file table, and returns their numbers. These are the sealed files without live bytes,
   * and those in `emptied`, to which the caller knows that no row points.
   */
  dropFiles(emptied: ReadonlySet<number>): Promise<readonly number[]> {
    return this.#enqueue(async () => {
      const dropped = this.#table.files
        .filter(
          ({ number, liveBytes }) => emptied.has(number) || (liveBytes === 0 && number < this.#appender.activeFile),
        )
        .map(({ number }) => number);
      for (const number of dropped) this.#table.remove(number);
      if (dropped.length > 0) await this.#commit([], true);
      return dropped;
    });
  }

  /** Waits for the queued changes, and refuses later ones. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#lastChange.catch(() => undefined);
    await this.#appender.close();
  }

  #enqueue<T>(change: () => Promise<T>): Promise<T> {
    if (this.#isClosed) return Promise.reject(storeClosedError("write", this.#options.folder));
    const result = this.#lastChange.then(change);
    this.#lastChange = result;
    return result;
  }

  #pointTo(key: Uint8Array, pointer: ValuePointer): StoreOperation {
    this.#table.addPointer(key, pointer);
    return { key, value: encodePointer(pointer) };
  }

  async #commit(batch: StoreOperation[], sync: boolean): Promise<void> {
    if (sync) await this.#appender.sync();
    batch.push(...this.#table.takeChanges());
    await this.#rows.write(batch, { sync });
    this.#pointerCache.onWritten(batch);
  }

  /**
   * Returns the pointers in the rows that a batch deletes. A row that is deleted twice counts once. Small records have no
   * pointers, and looking them up would also make LevelDB compact the tables that it searches.
   */
  async #findDeletedPointers(operations: readonly StoreOperation[]): Promise<Iterable<ValuePointer>> {
    if (this.#table.isEmpty) return [];
    const { minValueBytes } = this.#options.limits;
    const keys = operations
      .filter(
        ({ key, value, deletedBytes = Infinity }) => !value && key[0] === KEY_PREFIX && deletedBytes >= minValueBytes,
      )
      .map(({ key }) => key);
    const byLocation = new Map<string, ValuePointer>();
    for (let from = 0; from < keys.length; from += LOOKUP_ROWS) {
      const slice = keys.slice(from, from + LOOKUP_ROWS);
      // If a row is unreadable, these records count as live until a collection takes their files.
      const found = await lookUpRows(this.#rows, this.#pointerCache, slice, { trustsMisses: true }).catch(
        unlessUnreadable,
      );
      for (const pointer of found?.filter(isPointer) ?? [])
        byLocation.set(`${String(pointer.file)} ${String(pointer.offset)}`, pointer);
    }
    return byLocation.values();
  }
}

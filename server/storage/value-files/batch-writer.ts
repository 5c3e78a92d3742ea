import { KEY_PREFIX } from "../backend/buckets.ts";
import type { RowStore, StoreOperation } from "../backend/store.ts";
import { DiskError, storeClosedError } from "../../lib/ports/disk-error.ts";
import type { FileTable } from "./file-table.ts";
import { ValueAppender } from "./value-appender.ts";
import type { ValueFileOptions } from "./value-file-options.ts";
import { must } from "../../lib/base/assert.ts";
import type { Pointers, ValuePointer } from "../backend/pointers.ts";
import { decodeRevision } from "../backend/revision.ts";
import { editPointerRows, type RecordChange } from "./edit-pointer-rows.ts";
import type { PointerDirectory } from "./pointer-directory.ts";
import type { PointerRow } from "./pointer-row.ts";

/** An operation, with the fields that only a migration sets. */
export interface WrittenRow extends StoreOperation {
  /** The place of a record that a value file already has. */
  readonly pointer?: ValuePointer;
  /** Marks the record as damaged, and gives the checksum that it should have. */
  readonly damagedCrc?: number;
}

/**
 * Makes every change to a store with value files, one at a time. It appends and syncs the records first. It then writes
 * one batch with their pointers and the file table's changes, which is the commit point. After a failure, all later
 * changes fail too, because they would leave a gap.
 */
export class BatchWriter {
  readonly #rows: RowStore;
  readonly #table: FileTable;
  readonly #directory: PointerDirectory;
  readonly #options: ValueFileOptions;
  readonly #appender: ValueAppender;
  #lastChange: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(rows: RowStore, table: FileTable, directory: PointerDirectory, options: ValueFileOptions) {
    this.#directory = directory;
    this.#rows = rows;
    this.#table = table;
    this.#options = options;
    this.#appender = new ValueAppender(options, table);
  }

  write(operations: readonly WrittenRow[], sync: boolean): Promise<void> {
    return this.#enqueue(async () => {
      const [recordRows, records, others]: [WrittenRow[], Uint8Array[], StoreOperation[]] = [[], [], []];
      for (const operation of operations) {
        const isRecord = operation.key[0] === KEY_PREFIX;
        (isRecord ? recordRows : others).push(operation);
        if (isRecord && operation.value) records.push(operation.value);
      }
      const appended = await this.#appender.append(records);
      let next = 0;
      const changes = recordRows.map(({ key, value, isStored, pointer, damagedCrc: crc }): RecordChange => {
        const revision = must(decodeRevision(key, 1), "a row in the key bucket has a revision as its key");
        const place = value ? appended[next++] : pointer;
        return { revision, pointer: place && crc !== undefined ? { ...place, crc, isDamaged: true } : place, isStored };
      });
      await this.#commit(changes, others, sync);
    });
  }

  /**
   * Moves records to the active file, except those that have been deleted, and those in the unreadable rows that it
   * returns. Returns undefined if the disk is full. Nothing has moved in that case, and the store stays usable.
   */
  move(pointers: Pointers, records: readonly Uint8Array[]): Promise<readonly PointerRow[] | undefined> {
    return this.#enqueue(async () => {
      const copies = await this.#appender.append(records).catch((error: unknown) => {
        if (!(error instanceof DiskError && error.isFull)) throw error;
      });
      const changes = copies?.map((pointer, index) => ({ revision: pointers.revision(index), pointer, isMove: true }));
      return changes && this.#commit(changes, [], true);
    });
  }

  /** Opens the active file. It ignores a failure, such as a full disk, which the first write meets again. */
  openEarly(): Promise<void> {
    return this.#enqueue(() => this.#appender.openEarly().catch(() => undefined));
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
      if (dropped.length > 0) await this.#commit([], [], true);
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

  /** Returns the pointer rows that it could not read. */
  async #commit(
    changes: readonly RecordChange[],
    others: readonly StoreOperation[],
    sync: boolean,
  ): Promise<readonly PointerRow[]> {
    if (sync) await this.#appender.sync();
    const edit = await editPointerRows(this.#directory, this.#table, changes, this.#options.limits.rowPointers);
    await this.#rows.write(edit.operations.concat(others, this.#table.takeChanges()), { sync });
    this.#directory.onWritten(edit.rows, edit.added);
    return edit.unreadable;
  }
}

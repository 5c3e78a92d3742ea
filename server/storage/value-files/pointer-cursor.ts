import { must } from "../../lib/base/assert.ts";
import { Fifo } from "../../lib/base/fifo.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { RECORDS, type StoreRange } from "../backend/buckets.ts";
import { Pointers } from "../backend/pointers.ts";
import { compareRecords, firstRecordFrom, REVISION_BYTES, type RecordId } from "../backend/revision.ts";
import type { PointerDirectory, RowContent } from "./pointer-directory.ts";
import { findPointerRow, mayPointTo, type PointerRow } from "./pointer-row.ts";

/** The rows that are read at a time double up to this number, so that a short scan reads few. */
const MAX_READ_ROWS = 32;
/** The most pointers in one batch, so that the caller's work on small records does not block the event loop. */
const MAX_BATCH_POINTERS = 4096;
/** A batch has space for records of this size from the beginning. */
const TYPICAL_RECORD_BYTES = 256;

/** Reads the pointers of a range of records in order, as they were when the cursor was created. */
export class PointerCursor {
  readonly #directory: PointerDirectory;
  readonly #rows: readonly PointerRow[];
  readonly #end: RecordId;
  readonly #endRow: number;
  readonly #files: ReadonlySet<number> | undefined;
  /** The first record that has not been returned. */
  #from!: RecordId;
  #nextRow = 0;
  #readRows = 1;
  /** The rows that have been read, and not returned completely. */
  readonly #ready = new Fifo<readonly [PointerRow, RowContent]>();

  /** With `files`, it returns only the pointers to those value files. */
  constructor(directory: PointerDirectory, { from, to }: StoreRange, files?: ReadonlySet<number>) {
    this.#directory = directory;
    this.#rows = directory.rows;
    this.#files = files;
    this.#end = firstRecordFrom(to ?? must(RECORDS.to));
    const position = findPointerRow(this.#rows, this.#end);
    const row = this.#rows[position];
    this.#endRow = row && compareRecords(row, this.#end) < 0 ? position + 1 : position;
    this.seek(from);
  }

  /** The row that has made `next` fail. */
  get blockingRow(): PointerRow | undefined {
    const [row, content] = this.#ready.peek() ?? [];
    return content instanceof DiskError ? row : undefined;
  }

  seek(key: Uint8Array): void {
    this.#from = firstRecordFrom(key);
    this.#nextRow = findPointerRow(this.#rows, this.#from);
    this.#ready.clear();
  }

  /**
   * Returns the next pointers, until their records reach `byteLimit`. An empty list means that the range has ended. The
   * cursor returns the pointers before an unreadable row, and then fails until it is moved.
   */
  async next(byteLimit: number, countLimit = MAX_BATCH_POINTERS): Promise<Pointers> {
    const maxCount = Math.min(countLimit, MAX_BATCH_POINTERS);
    const batch = new Pointers(Math.min(maxCount, Math.ceil(byteLimit / TYPICAL_RECORD_BYTES)));
    for (let bytes = 0; bytes < byteLimit && batch.count < maxCount;) {
      if (this.#ready.length === 0 && !(await this.#readMore())) break;
      const [, content] = must(this.#ready.peek());
      if (content instanceof DiskError) {
        if (batch.count === 0) throw content;
        break;
      }
      const end = content.lowerBound(this.#end);
      let index = content.lowerBound(this.#from);
      for (; index < end && bytes < byteLimit && batch.count < maxCount; index++) {
        if (this.#files?.has(content.file(index)) === false) continue;
        batch.pushFrom(content, index);
        bytes += 1 + REVISION_BYTES + content.length(index);
      }
      if (index < end) this.#from = content.revision(index);
      else this.#ready.take();
    }
    return batch;
  }

  async #readMore(): Promise<boolean> {
    const rows: PointerRow[] = [];
    for (; this.#nextRow < this.#endRow && rows.length < this.#readRows; this.#nextRow++) {
      const row = this.#rows[this.#nextRow] as PointerRow;
      if (!this.#files || mayPointTo(row, this.#files)) rows.push(row);
    }
    this.#readRows = Math.min(2 * this.#readRows, MAX_READ_ROWS);
    for (const [index, content] of (await this.#directory.read(rows)).entries())
      this.#ready.push([must(rows[index]), content]);
    return rows.length > 0;
  }
}

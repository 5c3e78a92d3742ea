import { assert } from "../../lib/base/assert.ts";
import type { Revision } from "../../lib/base/ids.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { packSubRevision, REVISION_BYTES, rowKey, type RevisionKey } from "./revision.ts";
import type { StoreOperation, StoreRow } from "./store.ts";

/** The number of rows that are converted to store operations per time slice. An ordinary batch has fewer. */
export const SLICE_ROWS = 4096;

/**
 * A list of records (stored versions of keys) in revision order. The fields are stored in parallel arrays instead of
 * one object per row, because every write adds a row.
 */
export class RevisionRows {
  #mainRevisions: number[] = [];
  /** Sub revisions and tombstone flags, as `packSubRevision` encodes them. */
  #packedSubRevisions: number[] = [];
  /** An element is undefined if its record has been removed. */
  #records: (Uint8Array | undefined)[] = [];
  #bytes = 0;

  get count(): number {
    return this.#mainRevisions.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  append(revision: RevisionKey, record: Uint8Array): void {
    const { main, sub } = revision;
    const last = this.#mainRevisions.length - 1;
    assert(last < 0 || this.#isBefore(last, main, sub), "records are appended in revision order");
    this.#mainRevisions.push(main);
    this.#packedSubRevisions.push(packSubRevision(revision));
    this.#records.push(record);
    this.#bytes += 1 + REVISION_BYTES + record.length;
  }

  /**
   * Appends rows with later revisions. If they outnumber the existing rows, the three arrays are copied in bulk instead
   * of row by row.
   */
  appendAll(rows: RevisionRows): void {
    const [main, sub, last] = [rows.#mainRevisions[0], (rows.#packedSubRevisions[0] ?? 0) >>> 1, this.count - 1];
    assert(main === undefined || last < 0 || this.#isBefore(last, main, sub), "records are appended in revision order");
    this.#mainRevisions = concatColumns(this.#mainRevisions, rows.#mainRevisions);
    this.#packedSubRevisions = concatColumns(this.#packedSubRevisions, rows.#packedSubRevisions);
    this.#records = concatColumns(this.#records, rows.#records);
    this.#bytes += rows.#bytes;
  }

  get(main: Revision, sub: number): Uint8Array | undefined {
    const index = this.#find(main, sub);
    return index === undefined ? undefined : this.#records[index];
  }

  /** Removes a record, and returns whether the revision was found. */
  remove(main: Revision, sub: number): boolean {
    const index = this.#find(main, sub);
    if (index === undefined) return false;
    this.#records[index] = undefined;
    return true;
  }

  /** Appends the rows of the revisions from `first` to `last` to `into`, until it holds `limit` rows. */
  collect(first: Revision, last: Revision, limit: number, into: StoreRow[]): void {
    const end = this.#lowerBound(last + 1, 0);
    for (let index = this.#lowerBound(first, 0); index < end && into.length < limit; index++) {
      const record = this.#records[index];
      if (record) into.push([this.#storeKey(index), record]);
    }
  }

  *operations(): Slices<StoreOperation[]> {
    const operations: StoreOperation[] = [];
    for (let index = 0; index < this.#mainRevisions.length; index++) {
      if (index > 0 && index % SLICE_ROWS === 0) yield;
      const value = this.#records[index];
      if (value) operations.push({ key: this.#storeKey(index), value });
    }
    return operations;
  }

  /** Builds a row's store key on demand, so that buffered rows do not hold memory for it. */
  #storeKey(index: number): Uint8Array {
    const packedSub = this.#packedSubRevisions[index] as number;
    return rowKey({
      main: this.#mainRevisions[index] as number,
      sub: packedSub >>> 1,
      isTombstone: (packedSub & 1) === 1,
    });
  }

  #find(main: Revision, sub: number): number | undefined {
    const index = this.#lowerBound(main, sub);
    return this.#mainRevisions[index] === main && (this.#packedSubRevisions[index] as number) >>> 1 === sub
      ? index
      : undefined;
  }

  #lowerBound(main: Revision, sub: number): number {
    let low = 0;
    let high = this.#mainRevisions.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#isBefore(middle, main, sub)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #isBefore(index: number, main: Revision, sub: number): boolean {
    const rowMain = this.#mainRevisions[index] as number;
    return rowMain < main || (rowMain === main && (this.#packedSubRevisions[index] as number) >>> 1 < sub);
  }
}

function concatColumns<T>(first: T[], second: readonly T[]): T[] {
  if (second.length > first.length) return first.concat(second);
  for (const item of second) first.push(item);
  return first;
}

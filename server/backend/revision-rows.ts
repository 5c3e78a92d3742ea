import { assert } from "../base/assert.ts";
import type { Revision } from "../base/ids.ts";
import type { Slices } from "../base/slices.ts";
import { markOf, REVISION_BYTES, rowKey, type RevisionKey } from "./revision.ts";
import type { StoreOperation, StoreRow } from "./store.ts";

/** Rows that become operations between two pauses. An ordinary batch has fewer. */
export const SLICE_ROWS = 4096;

/** Records in the order of their revisions: columns, because there is one row for every write. */
export class RevisionRows {
  #mains: number[] = [];
  /** As `markOf` makes them. */
  #marks: number[] = [];
  /** Undefined where the record was removed again. */
  #records: (Uint8Array | undefined)[] = [];
  #bytes = 0;

  get count(): number {
    return this.#mains.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get firstMain(): Revision | undefined {
    return this.#mains[0];
  }

  append(revision: RevisionKey, record: Uint8Array): void {
    const { main, sub } = revision;
    const last = this.#mains.length - 1;
    assert(last < 0 || this.#isBefore(last, main, sub), "records come in the order of their revisions");
    this.#mains.push(main);
    this.#marks.push(markOf(revision));
    this.#records.push(record);
    this.#bytes += 1 + REVISION_BYTES + record.length;
  }

  /** Takes over rows that follow these. Where they are the most, that is a copy of three columns and no step for each row. */
  appendAll(rows: RevisionRows): void {
    const [main, last] = [rows.firstMain, this.#mains.at(-1)];
    assert(main === undefined || last === undefined || last < main, "records come in the order of their revisions");
    this.#mains = joined(this.#mains, rows.#mains);
    this.#marks = joined(this.#marks, rows.#marks);
    this.#records = joined(this.#records, rows.#records);
    this.#bytes += rows.#bytes;
  }

  get(main: Revision, sub: number): Uint8Array | undefined {
    const at = this.#find(main, sub);
    return at === undefined ? undefined : this.#records[at];
  }

  /** Whether it was there. */
  remove(main: Revision, sub: number): boolean {
    const at = this.#find(main, sub);
    if (at === undefined) return false;
    this.#records[at] = undefined;
    return true;
  }

  /** Appends the rows from `main` on to `into` until that holds `limit`. */
  collectFrom(main: Revision, limit: number, into: StoreRow[]): void {
    for (let at = this.#lowerBound(main, 0); at < this.#mains.length && into.length < limit; at++) {
      const record = this.#records[at];
      if (record) into.push([this.#storeKey(at), record]);
    }
  }

  *operations(): Slices<StoreOperation[]> {
    const operations: StoreOperation[] = [];
    for (let at = 0; at < this.#mains.length; at++) {
      if (at > 0 && at % SLICE_ROWS === 0) yield;
      const value = this.#records[at];
      if (value) operations.push({ key: this.#storeKey(at), value });
    }
    return operations;
  }

  /** Made when it is needed: rows that wait need not hold the memory. */
  #storeKey(at: number): Uint8Array {
    const mark = this.#marks[at] as number;
    return rowKey({ main: this.#mains[at] as number, sub: mark >>> 1, isTombstone: (mark & 1) === 1 });
  }

  #find(main: Revision, sub: number): number | undefined {
    const at = this.#lowerBound(main, sub);
    return this.#mains[at] === main && (this.#marks[at] as number) >>> 1 === sub ? at : undefined;
  }

  #lowerBound(main: Revision, sub: number): number {
    let low = 0;
    let high = this.#mains.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#isBefore(middle, main, sub)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #isBefore(at: number, main: Revision, sub: number): boolean {
    const there = this.#mains[at] as number;
    return there < main || (there === main && (this.#marks[at] as number) >>> 1 < sub);
  }
}

function joined<T>(first: T[], second: readonly T[]): T[] {
  if (second.length > first.length) return first.concat(second);
  for (const each of second) first.push(each);
  return first;
}

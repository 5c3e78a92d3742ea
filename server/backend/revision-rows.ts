import { assert } from "../base/assert.ts";
import type { Revision } from "../base/ids.ts";
import type { Slices } from "../base/slices.ts";
import { packSubRevision, REVISION_BYTES, rowKey, type RevisionKey } from "./revision.ts";
import type { StoreOperation, StoreRow } from "./store.ts";

/** Rows that become operations between two pauses. An ordinary batch has fewer. */
export const SLICE_ROWS = 4096;

/** Records in the order of their revisions: columns, because there is one row for every write. */
export class RevisionRows {
  #mains: number[] = [];
  /** As `markOf` makes them. */
  #packedSubs: number[] = [];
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
    this.#packedSubs.push(packSubRevision(revision));
    this.#records.push(record);
    this.#bytes += 1 + REVISION_BYTES + record.length;
  }

  /** Takes over rows that follow these. Where they are the most, that is a copy of three columns and no step for each row. */
  appendAll(rows: RevisionRows): void {
    const [main, last] = [rows.firstMain, this.#mains.at(-1)];
    assert(main === undefined || last === undefined || last < main, "records come in the order of their revisions");
    this.#mains = concatColumns(this.#mains, rows.#mains);
    this.#packedSubs = concatColumns(this.#packedSubs, rows.#packedSubs);
    this.#records = concatColumns(this.#records, rows.#records);
    this.#bytes += rows.#bytes;
  }

  get(main: Revision, sub: number): Uint8Array | undefined {
    const index = this.#find(main, sub);
    return index === undefined ? undefined : this.#records[index];
  }

  /** Whether it was there. */
  remove(main: Revision, sub: number): boolean {
    const index = this.#find(main, sub);
    if (index === undefined) return false;
    this.#records[index] = undefined;
    return true;
  }

  /** Appends the rows from `main` on to `into` until that holds `limit`. */
  collectFrom(main: Revision, limit: number, into: StoreRow[]): void {
    for (let index = this.#lowerBound(main, 0); index < this.#mains.length && into.length < limit; index++) {
      const record = this.#records[index];
      if (record) into.push([this.#storeKey(index), record]);
    }
  }

  *operations(): Slices<StoreOperation[]> {
    const operations: StoreOperation[] = [];
    for (let index = 0; index < this.#mains.length; index++) {
      if (index > 0 && index % SLICE_ROWS === 0) yield;
      const value = this.#records[index];
      if (value) operations.push({ key: this.#storeKey(index), value });
    }
    return operations;
  }

  /** Made when it is needed: rows that wait need not hold the memory. */
  #storeKey(index: number): Uint8Array {
    const packedSub = this.#packedSubs[index] as number;
    return rowKey({ main: this.#mains[index] as number, sub: packedSub >>> 1, isTombstone: (packedSub & 1) === 1 });
  }

  #find(main: Revision, sub: number): number | undefined {
    const index = this.#lowerBound(main, sub);
    return this.#mains[index] === main && (this.#packedSubs[index] as number) >>> 1 === sub ? index : undefined;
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

  #isBefore(index: number, main: Revision, sub: number): boolean {
    const rowMain = this.#mains[index] as number;
    return rowMain < main || (rowMain === main && (this.#packedSubs[index] as number) >>> 1 < sub);
  }
}

function concatColumns<T>(first: T[], second: readonly T[]): T[] {
  if (second.length > first.length) return first.concat(second);
  for (const item of second) first.push(item);
  return first;
}

import type { StoreRow } from "../backend/store.ts";
import { byteString, bytesOf, type ByteString } from "../../lib/base/byte-string.ts";
import { SortedMap } from "../../lib/base/sorted-map.ts";
import type { StoreRange } from "../backend/buckets.ts";

/** The memory that a saved row needs in addition to its key and value. */
const ROW_OVERHEAD_BYTES = 150;

/** A half-open range of keys. If `to` is undefined, the range has no upper bound. */
export interface KeySpan {
  readonly from: ByteString;
  readonly to: ByteString | undefined;
}

/** Rows in key order, and the key at which the scan continues. `next` is undefined only if no rows remain. */
export interface ScanSlice {
  readonly rows: readonly StoreRow[];
  readonly next: ByteString | undefined;
}

/**
 * The undo log of one scan. When a row in the scan's range is written after the scan has opened, the log saves the
 * row's previous value. Applying the log to the current rows gives the scan's consistent view.
 */
export class ScanHistory {
  readonly span: KeySpan;
  /** A value of undefined means that the row did not exist. */
  #previousValues = new SortedMap<{ readonly value: Uint8Array | undefined }>();
  #bytes = 0;

  constructor({ from, to }: StoreRange) {
    this.span = { from: byteString(from), to: to && byteString(to) };
  }

  /** The memory that the history uses. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Checks whether the row's value must be saved before the row is written. */
  needsPreviousValue(key: ByteString): boolean {
    const { from, to } = this.span;
    return key >= from && (to === undefined || key < to) && !this.#previousValues.get(key);
  }

  savePreviousValue(key: ByteString, value: Uint8Array | undefined): void {
    this.#previousValues.set(key, { value });
    this.#bytes += key.length + (value?.length ?? 0) + ROW_OVERHEAD_BYTES;
  }

  clear(): void {
    this.#previousValues = new SortedMap();
    this.#bytes = 0;
  }

  /**
   * Restores the current rows of a span to their earlier values. Stops early once it has restored `byteLimit` bytes.
   */
  undo(current: readonly StoreRow[], { from, to }: KeySpan, byteLimit: number): ScanSlice {
    const changed: (readonly [ByteString, Uint8Array | undefined])[] = [];
    let bytes = 0;
    const stopKey = this.#previousValues.scan(from, to, Infinity, (key, { value }) => {
      changed.push([key, value]);
      bytes += key.length + (value?.length ?? 0);
      return bytes < byteLimit;
    });
    if (changed.length === 0) return { rows: current, next: to };
    const values = new Map([...current.map(([key, value]) => [byteString(key), value] as const), ...changed]);
    const keys = [...values.keys()].filter((key) => stopKey === undefined || key < stopKey).toSorted();
    const rows = keys.flatMap((key): StoreRow[] => {
      const value = values.get(key);
      return value ? [[bytesOf(key), value]] : [];
    });
    return { rows, next: stopKey ?? to };
  }
}

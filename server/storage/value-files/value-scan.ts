import type { StoreRow, StoreScan } from "../backend/store.ts";
import { decodePointer, isPointerRow } from "../backend/value-pointer.ts";
import { SCAN_GAP_BYTES, type ValueReader } from "./value-reader.ts";

/** A scan of the row store that replaces pointers with their records. */
export class ValueScan implements StoreScan {
  readonly #rows: StoreScan;
  readonly #reader: ValueReader | undefined;
  readonly #onClosed: () => void;
  /** The rows that the row store returned last. A few rows with pointers can fill the caller's byte limit. */
  #batch: readonly StoreRow[] = [];
  #position = 0;

  /** Without a reader, the scan returns the pointers. */
  constructor(rows: StoreScan, reader: ValueReader | undefined, onClosed: () => void) {
    this.#rows = rows;
    this.#reader = reader;
    this.#onClosed = onClosed;
  }

  async next(byteLimit: number, rowLimit?: number): Promise<readonly StoreRow[]> {
    if (!this.#reader) return this.#rows.next(byteLimit, rowLimit);
    if (this.#position === this.#batch.length) this.#setBatch(await this.#rows.next(byteLimit, rowLimit));
    const rows = takeRows(this.#batch, this.#position, byteLimit);
    this.#position += rows.length;
    if (this.#position === this.#batch.length) this.#setBatch([]);
    return resolveRows(rows, this.#reader);
  }

  rewind(from?: Uint8Array): void {
    this.#setBatch([]);
    this.#rows.rewind(from);
  }

  async close(): Promise<void> {
    this.#setBatch([]);
    await this.#rows.close();
    this.#onClosed();
  }

  #setBatch(batch: readonly StoreRow[]): void {
    this.#batch = batch;
    this.#position = 0;
  }
}

/** Returns the rows from a position on, until they reach `byteLimit` with their records. */
export function takeRows(rows: readonly StoreRow[], from: number, byteLimit: number): readonly StoreRow[] {
  let to = from;
  for (let bytes = 0; to < rows.length && (to === from || bytes < byteLimit); to++)
    bytes += resolvedBytes(rows[to] as StoreRow);
  return rows.slice(from, to);
}

/** Returns the size that a row has with its record in place of a pointer. */
export function resolvedBytes([key, value]: StoreRow): number {
  return key.length + (isPointerRow(key, value) ? decodePointer(value).length : value.length);
}

/** Returns the rows with records in place of pointers. */
export async function resolveRows(rows: readonly StoreRow[], reader: ValueReader): Promise<readonly StoreRow[]> {
  const pointerRows = rows.filter(([key, value]) => isPointerRow(key, value));
  if (pointerRows.length === 0) return rows;
  const pointers = pointerRows.map(([, value]) => decodePointer(value));
  const records = await reader.read(pointers, SCAN_GAP_BYTES, (index) => (pointerRows[index] as StoreRow)[0]);
  let next = 0;
  return rows.map((row) => (isPointerRow(row[0], row[1]) ? [row[0], records[next++] as Uint8Array] : row));
}

import { Slab } from "../../lib/base/slab.ts";
import { KEY_PREFIX } from "./buckets.ts";
import { readUint32, writeUint32 } from "../../lib/base/uint32.ts";
import { must } from "../../lib/base/assert.ts";
import { Pointers, type ValuePointer } from "./pointers.ts";
import { decodeRevision } from "./revision.ts";
import type { StoreRow } from "./store.ts";

/** The end of every value file's name. */
export const VALUE_FILE_SUFFIX = ".val";

/**
 * Older formats and a salvage give a record's pointer a row of its own. Its value is this byte, followed by the four
 * fields as big-endian 32-bit numbers. No record begins with a zero byte, because protobuf has no field 0.
 */
const MARKER = 0;
const POINTER_BYTES = 17;

const slab = new Slab();

/** Encodes a pointer as the value of a row. */
export function encodePointer({ file, offset, length, crc }: ValuePointer): Uint8Array {
  const row = slab.take(POINTER_BYTES);
  row[0] = MARKER;
  writeUint32(row, 1, file);
  writeUint32(row, 5, offset);
  writeUint32(row, 9, length);
  writeUint32(row, 13, crc);
  return row;
}

/** Checks whether a row holds a pointer. `key` is the store key. Only rows of the bucket `key` can hold one. */
export function isPointerRow(key: Uint8Array, value: Uint8Array): boolean {
  return value.length === POINTER_BYTES && value[0] === MARKER && key[0] === KEY_PREFIX;
}

/** Decodes the value of a row for which `isPointerRow` is true. */
export function decodePointer(row: Uint8Array): ValuePointer {
  return { file: readUint32(row, 1), offset: readUint32(row, 5), length: readUint32(row, 9), crc: readUint32(row, 13) };
}

/** Returns the pointers of those rows that hold one. */
export function pointersInRows(rows: readonly StoreRow[]): Pointers {
  const pointers = new Pointers(0);
  for (const [key, value] of rows)
    if (isPointerRow(key, value)) pointers.push(must(decodeRevision(key, 1)), decodePointer(value));
  return pointers;
}

/** Returns the first rows, until they reach `byteLimit` with their records in place of pointers. */
export function takeRows(rows: readonly StoreRow[], byteLimit: number): readonly StoreRow[] {
  let count = 0;
  for (let bytes = 0; count < rows.length && bytes < byteLimit; count++) {
    const [key, value] = rows[count] as StoreRow;
    bytes += key.length + (isPointerRow(key, value) ? decodePointer(value).length : value.length);
  }
  return rows.slice(0, count);
}

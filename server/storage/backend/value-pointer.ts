import { Slab } from "../../lib/base/slab.ts";
import { KEY_PREFIX } from "./buckets.ts";
import { readUint32, writeUint32 } from "../../lib/base/uint32.ts";

/** The end of every value file's name. */
export const VALUE_FILE_SUFFIX = ".val";

/** The location and checksum of a record in a value file. The record's row holds this instead of the record. */
export interface ValuePointer {
  /** The number in the value file's name. */
  readonly file: number;
  readonly offset: number;
  readonly length: number;
  /** The CRC-32C of the record. */
  readonly crc: number;
}

/**
 * An encoded pointer is this byte, followed by the four fields as big-endian 32-bit numbers. No record begins with a
 * zero byte, because protobuf has no field 0.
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

import { KEY_PREFIX } from "../backend/buckets.ts";
import { crc32c } from "../../lib/base/crc32c.ts";
import { Slab } from "../../lib/base/slab.ts";
import { readUint32, writeUint32 } from "../../lib/base/uint32.ts";

/**
 * A stored row is its value followed by a big-endian checksum: the CRC-32C of the key within its bucket and of the
 * value, XORed with the bucket's prefix.
 */
export const CHECKSUM_BYTES = 4;

const slab = new Slab();

/** Returns the CRC-32C of a store key without its prefix, with which the row's checksum begins. */
export function keyChecksum(key: Uint8Array): number {
  return crc32c(key, 0, 1);
}

/** Returns a copy of the value with its checksum appended. */
export function withChecksum(key: Uint8Array, value: Uint8Array, keyCrc = keyChecksum(key)): Uint8Array {
  const row = slab.take(value.length + CHECKSUM_BYTES);
  row.set(value);
  writeUint32(row, value.length, crc32c(value, keyCrc) ^ (key[0] as number));
  return row;
}

/** Returns a view of a stored row's value, or undefined if the row does not match its checksum. */
export function verifiedValue(key: Uint8Array, row: Uint8Array, keyCrc = keyChecksum(key)): Uint8Array | undefined {
  if (row.length < CHECKSUM_BYTES) return undefined;
  const value = unverifiedValue(row);
  return (crc32c(value, keyCrc) ^ (key[0] as number)) >>> 0 === storedChecksum(row) ? value : undefined;
}

/** Returns a view of a stored row without its checksum. */
export function unverifiedValue(row: Uint8Array): Uint8Array {
  return new Uint8Array(row.buffer, row.byteOffset, Math.max(0, row.length - CHECKSUM_BYTES));
}

/** Returns the checksum with which a stored row ends. */
export function storedChecksum(row: Uint8Array): number {
  return row.length < CHECKSUM_BYTES ? 0 : readUint32(row, row.length - CHECKSUM_BYTES);
}

/**
 * Returns what a stored row adds to the sum of its group. A record of an older format counts only with its key.
 * Any other row also counts with its value, so that an outdated one shows.
 */
export function fingerprint(key: Uint8Array, row: Uint8Array, keyCrc = keyChecksum(key)): number {
  return key[0] === KEY_PREFIX ? keyCrc : keyCrc + storedChecksum(row);
}

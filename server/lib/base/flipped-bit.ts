import { crc32c, POLYNOMIAL } from "./crc32c.ts";

/** Up to this size, wider damage looks like one flipped bit in at most one of 8,000 cases. */
export const MAX_CORRECTED_BYTES = 64 * 1024;

/**
 * Flips the one bit that makes the bytes match a CRC-32C, and returns whether they match now. A bit that has flipped in
 * the checksum itself needs no change. Two wrong bits are never mistaken for one. Wider damage is, with a probability
 * of the number of bits divided by 2^32.
 */
export function correctFlippedBit(bytes: Uint8Array, crc: number): boolean {
  const difference = (crc32c(bytes) ^ crc) | 0;
  if ((difference & (difference - 1)) === 0) return true;
  // A CRC is linear, so a flipped bit changes it by a value that depends only on the bit's distance from the end.
  for (let bit = bytes.length * 8 - 1, change = 1; bit >= 0; bit--) {
    change = (change >>> 1) ^ (POLYNOMIAL & -(change & 1));
    if (change !== difference) continue;
    bytes[bit >>> 3] = (bytes[bit >>> 3] as number) ^ (1 << (bit & 7));
    return true;
  }
  return false;
}

/** The Castagnoli polynomial, bit-reversed. */
export const POLYNOMIAL = 0x82f63b78;

/**
 * Eight lookup tables of 256 entries for the "slicing-by-8" algorithm. Table k holds the CRC of a byte that is followed
 * by k zero bytes.
 */
const TABLES = makeTables();

/** Below this length, a call into native code costs more than it saves. */
const MIN_NATIVE_BYTES = 256;

/** A native implementation of CRC-32C. It continues the checksum `previous`. */
export type NativeCrc32c = (bytes: Uint8Array, previous: number) => number;

let nativeCrc32c: NativeCrc32c | undefined;

/**
 * Makes `crc32c` pass long inputs to a faster implementation. The results are the same, so its callers remain pure
 * functions.
 */
export function accelerateCrc32c(implementation: NativeCrc32c | undefined): void {
  nativeCrc32c = implementation;
}

/**
 * Computes the CRC-32C (Castagnoli) of `bytes[from, to)`, continuing from `previous`. Pass 0 to start a new checksum.
 * Passing consecutive parts in order gives the checksum of the whole. The result is an unsigned 32-bit number.
 */
export function crc32c(bytes: Uint8Array, previous = 0, from = 0, to = bytes.length): number {
  if (nativeCrc32c && to - from >= MIN_NATIVE_BYTES)
    return nativeCrc32c(to - from === bytes.length ? bytes : bytes.subarray(from, to), previous);
  const t = TABLES;
  let crc = ~previous;
  let i = from;
  // The lookups are written out instead of calling a function, because the WAL is checked at startup, before V8 has
  // inlined anything.
  for (const end = to - 7; i < end; i += 8) {
    crc =
      (t[0x700 | ((crc ^ (bytes[i] as number)) & 0xff)] as number) ^
      (t[0x600 | (((crc >>> 8) ^ (bytes[i + 1] as number)) & 0xff)] as number) ^
      (t[0x500 | (((crc >>> 16) ^ (bytes[i + 2] as number)) & 0xff)] as number) ^
      (t[0x400 | ((crc >>> 24) ^ (bytes[i + 3] as number))] as number) ^
      (t[0x300 | (bytes[i + 4] as number)] as number) ^
      (t[0x200 | (bytes[i + 5] as number)] as number) ^
      (t[0x100 | (bytes[i + 6] as number)] as number) ^
      (t[bytes[i + 7] as number] as number);
  }
  for (; i < to; i++) crc = (t[(crc ^ (bytes[i] as number)) & 0xff] as number) ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** Continues the checksum `previous` over bytes of which only the checksum and the length are known. */
export function combineCrc32c(previous: number, crc: number, length: number): number {
  // A CRC is linear. Appending n bytes multiplies the earlier checksum by x^(8n), and adds the checksum of those bytes.
  let shifted = previous;
  for (let position = 0, rest = length; rest > 0; position++, rest >>>= 8) {
    const table = (shiftTables[position * 256 + (rest & 0xff)] ??= makeShiftTable((rest & 0xff) * 256 ** position));
    let product = 0;
    for (let nibble = 0; nibble < 8; nibble++)
      product ^= table[16 * nibble + ((shifted >>> (4 * nibble)) & 0xf)] as number;
    shifted = product;
  }
  return (shifted ^ crc) >>> 0;
}

/** Has a table for each length with one nonzero digit in base 256, at the index 256 * position + digit. */
const shiftTables: (Int32Array | undefined)[] = Array.from({ length: 4 * 256 });

/** Returns the product of x^(8n) and each value of each four bits of a checksum. */
function makeShiftTable(bytes: number): Int32Array {
  // Polynomials are bit-reversed, so the highest bit is x^0.
  let power = 1 << 31;
  for (let rest = bytes, step = 1 << 23; rest > 0; rest >>>= 1, step = multiply(step, step))
    if (rest & 1) power = multiply(power, step);
  return Int32Array.from({ length: 8 * 16 }, (_, index) => multiply((index & 0xf) << (4 * (index >> 4)), power));
}

/** Multiplies two bit-reversed polynomials modulo the Castagnoli polynomial. */
function multiply(a: number, b: number): number {
  let product = 0;
  for (let bits = a | 0, term = b | 0; bits !== 0; bits <<= 1) {
    product ^= term & (bits >> 31);
    term = (term >>> 1) ^ (POLYNOMIAL & -(term & 1));
  }
  return product;
}

function makeTables(): Int32Array {
  const tables = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    tables[byte] = crc;
  }
  for (let i = 256; i < tables.length; i++) {
    const shorter = tables[i - 256] as number;
    tables[i] = (tables[shorter & 0xff] as number) ^ (shorter >>> 8);
  }
  return tables;
}

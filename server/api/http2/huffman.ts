import { assert } from "../../lib/base/assert.ts";

/**
 * HPACK's Huffman code (RFC 7541, appendix B), given as the code length of each byte value and of the EOS symbol. EOS
 * must never appear in the input. The code is canonical, so the lengths define it completely: codes of equal length are
 * consecutive numbers in symbol order.
 */
// prettier-ignore
const CODE_BITS = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28,
  6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10,
  13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6,
  15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28,
  20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24,
  22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
  26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27,
  20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
  30,
];
const EOS_SYMBOL = 256;
const MAX_CODE_BITS = 30;

/**
 * A tree of lookup tables, each indexed by eight bits of input. An entry is either a symbol with the number of bits
 * that it consumed (`symbol << 4 | bits`), or the negated number of the next table.
 */
const TABLES = decodingTables();

function decodingTables(): Int16Array {
  const tables: number[] = Array.from({ length: 256 }, () => 0);
  let code = 0;
  for (let bits = 1; bits <= MAX_CODE_BITS; bits++) {
    for (let symbol = CODE_BITS.indexOf(bits); symbol >= 0; symbol = CODE_BITS.indexOf(bits, symbol + 1))
      insertCode(tables, symbol, code++, bits);
    code *= 2;
  }
  return new Int16Array(tables);
}

function insertCode(tables: number[], symbol: number, code: number, bits: number): void {
  let table = 0;
  let remainingBits = bits;
  for (; remainingBits > 8; remainingBits -= 8) {
    const index = table * 256 + (Math.floor(code / 2 ** (remainingBits - 8)) & 0xff);
    if (tables[index] === 0) {
      tables[index] = -tables.length / 256;
      tables.length += 256;
      tables.fill(0, -256);
    }
    table = -(tables[index] ?? 0);
  }
  const first = table * 256 + ((code << (8 - remainingBits)) & 0xff);
  tables.fill((symbol << 4) | remainingBits, first, first + (1 << (8 - remainingBits)));
}

/** Returns the maximum decoded size of a Huffman-coded string of `encodedLength` bytes. */
export function maxDecodedBytes(encodedLength: number): number {
  return Math.floor((encodedLength * 8) / 5);
}

/**
 * Decodes [from, to) of `bytes` into `target`, which must be large enough. Returns the decoded length, or -1 if the
 * input is invalid.
 */
export function decodeHuffman(bytes: Uint8Array, from: number, to: number, target: Uint8Array): number {
  assert(target.length >= maxDecodedBytes(to - from), "the decoded string fits in the buffer");
  let length = 0;
  let table = 0;
  let pending = 0;
  let bits = 0;
  for (let index = from; index < to; index++) {
    pending = ((pending << 8) | (bytes[index] ?? 0)) & 0xffff;
    bits += 8;
    while (bits >= 8) {
      const entry = TABLES[table * 256 + ((pending >> (bits - 8)) & 0xff)] ?? 0;
      if (entry < 0) {
        table = -entry;
        bits -= 8;
        continue;
      }
      if (entry >> 4 === EOS_SYMBOL) return -1;
      target[length++] = entry >> 4;
      bits -= entry & 0xf;
      table = 0;
    }
  }
  return decodeRest(table, pending, bits, target, length);
}

/** Decodes the final bits: any complete symbols, followed by less than one byte of padding in which every bit is 1. */
function decodeRest(table: number, pending: number, bits: number, target: Uint8Array, length: number): number {
  let end = length;
  let remainingBits = bits;
  let current = table;
  while (remainingBits > 0) {
    const entry = TABLES[current * 256 + ((pending << (8 - remainingBits)) & 0xff)] ?? 0;
    if (entry < 0 || (entry & 0xf) > remainingBits) break;
    if (entry >> 4 === EOS_SYMBOL) return -1;
    target[end++] = entry >> 4;
    remainingBits -= entry & 0xf;
    current = 0;
  }
  const ones = (1 << remainingBits) - 1;
  return current === 0 && (pending & ones) === ones ? end : -1;
}

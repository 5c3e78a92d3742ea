import { byteString } from "../base/byte-string.ts";
import { ConnectionError, ErrorCode } from "./error-code.ts";
import { headerField, type HeaderField } from "./header-field.ts";
import { HeaderTable, MAX_TABLE_BYTES } from "./header-table.ts";
import { decodedBytesMax, decodeHuffman } from "./huffman.ts";
import { RequestHeaders } from "./request-headers.ts";

/** Blocks that are remembered as a whole. */
const MAX_REMEMBERED = 64;
/** The longest of them. */
const MAX_REMEMBERED_BYTES = 32;
/** Strings that are decoded into memory that is there already. */
const SHORT_BYTES = 256;

interface Remembered {
  readonly block: Uint8Array;
  readonly headers: RequestHeaders;
}

/**
 * Reads header blocks (HPACK, RFC 7541), one after the other as they come: each may change what the next ones mean.
 *
 * From its second call on, a client of etcd without deadlines sends nothing but indexes of fields that are known, the same
 * ones each time. So a block of indexes alone is remembered, and found again by its bytes for as long as the table is unchanged.
 */
export class HeaderDecoder {
  readonly #maxListBytes: number;
  readonly #table = new HeaderTable();
  readonly #remembered = new Map<number, Remembered>();
  #rememberedVersion = 0;
  readonly #scratch = new Uint8Array(decodedBytesMax(SHORT_BYTES));
  #bytes: Uint8Array = this.#scratch;
  #at = 0;
  #to = 0;

  /** Of longer lists (as HPACK counts them) only the beginning is kept. */
  constructor(maxListBytes: number) {
    this.#maxListBytes = maxListBytes;
  }

  /** The fields of the block [from, to). Throws a `ConnectionError`: the tables of the two sides may differ from here on. */
  decode(bytes: Uint8Array, from: number, to: number): RequestHeaders {
    const hash = hashOfIndexes(bytes, from, to);
    if (hash === undefined) return this.#decode(bytes, from, to);
    if (this.#rememberedVersion !== this.#table.version) {
      this.#remembered.clear();
      this.#rememberedVersion = this.#table.version;
    }
    const known = this.#remembered.get(hash);
    if (known && isBlock(known.block, bytes, from, to)) return known.headers;
    const headers = this.#decode(bytes, from, to);
    if (this.#remembered.size < MAX_REMEMBERED) {
      this.#remembered.set(hash, { block: bytes.slice(from, to), headers });
    }
    return headers;
  }

  #decode(bytes: Uint8Array, from: number, to: number): RequestHeaders {
    this.#bytes = bytes;
    this.#at = from;
    this.#to = to;
    const fields: HeaderField[] = [];
    let room = this.#maxListBytes;
    while (this.#at < this.#to) {
      const field = this.#next(fields.length === 0);
      if (!field) continue;
      room -= field.size;
      // Go's servers do not go on for long either with what they will not keep.
      if (room < -this.#maxListBytes) throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "header list too large");
      if (room >= 0) fields.push(field);
    }
    return new RequestHeaders(fields, room < 0);
  }

  /** Reads one representation; undefined: it was a change of the table's size. */
  #next(isFirst: boolean): HeaderField | undefined {
    const first = this.#bytes[this.#at] ?? 0;
    if (first >= 0x80) return this.#known(this.#integer(0x7f));
    if (first >= 0x40) {
      const field = this.#literal(0x3f);
      this.#table.add(field);
      return field;
    }
    if (first < 0x20) return this.#literal(0x0f);
    const size = this.#integer(0x1f);
    if (size > MAX_TABLE_BYTES) throw malformed("dynamic table size exceeds the advertised limit");
    if (!isFirst && !this.#table.isEmpty) throw malformed("dynamic table size update after a header field");
    this.#table.resize(size);
    return undefined;
  }

  #known(index: number): HeaderField {
    const field = index === 0 ? undefined : this.#table.at(index);
    if (!field) throw malformed(`no field with index ${String(index)}`);
    return field;
  }

  #literal(prefix: number): HeaderField {
    const index = this.#integer(prefix);
    const name = index === 0 ? this.#string() : this.#known(index).name;
    return headerField(name, this.#string());
  }

  /** A number that begins in the low bits of the current byte (RFC 7541, section 5.1). */
  #integer(prefix: number): number {
    let value = this.#byte() & prefix;
    if (value < prefix) return value;
    for (let factor = 1; factor < 2 ** 35; factor *= 128) {
      const byte = this.#byte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw malformed("integer too large");
  }

  #string(): string {
    const isHuffman = (this.#bytes[this.#at] ?? 0) >= 0x80;
    const length = this.#integer(0x7f);
    const from = this.#at;
    const to = from + length;
    if (to > this.#to) throw malformed("string extends beyond the block");
    this.#at = to;
    if (!isHuffman) return byteString(this.#bytes.subarray(from, to));
    const target = length <= SHORT_BYTES ? this.#scratch : new Uint8Array(decodedBytesMax(length));
    const decoded = decodeHuffman(this.#bytes, from, to, target);
    if (decoded < 0) throw malformed("invalid Huffman code");
    return byteString(target.subarray(0, decoded));
  }

  #byte(): number {
    if (this.#at >= this.#to) throw malformed("truncated header field");
    return this.#bytes[this.#at++] ?? 0;
  }
}

/** A hash of a short block that holds one-byte indexes alone; undefined: it does not. */
function hashOfIndexes(bytes: Uint8Array, from: number, to: number): number | undefined {
  if (to - from > MAX_REMEMBERED_BYTES) return undefined;
  let hash = 0;
  for (let at = from; at < to; at++) {
    const byte = bytes[at] ?? 0;
    if (byte < 0x80 || byte === 0xff) return undefined;
    hash = (Math.imul(hash, 31) + byte) | 0;
  }
  return hash;
}

function isBlock(block: Uint8Array, bytes: Uint8Array, from: number, to: number): boolean {
  if (block.length !== to - from) return false;
  for (let i = 0; i < block.length; i++) if (block[i] !== bytes[from + i]) return false;
  return true;
}

function malformed(what: string): ConnectionError {
  return new ConnectionError(ErrorCode.COMPRESSION_ERROR, `malformed header block: ${what}`);
}

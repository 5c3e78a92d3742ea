import { byteString } from "../../lib/base/byte-string.ts";
import { ConnectionError, ErrorCode } from "./error-code.ts";
import { headerField, type HeaderField } from "./header-field.ts";
import { HeaderTable, MAX_TABLE_BYTES } from "./header-table.ts";
import { maxDecodedBytes, decodeHuffman } from "./huffman.ts";
import { RequestHeaders } from "./request-headers.ts";

/** The maximum number of cached header blocks. */
const MAX_CACHED_BLOCKS = 64;
/** The size of the largest block that is cached. */
const MAX_CACHED_BLOCK_BYTES = 32;
/** Strings up to this encoded size are decoded into a reusable scratch buffer. */
const SHORT_STRING_BYTES = 256;

interface CachedBlock {
  readonly block: Uint8Array;
  readonly headers: RequestHeaders;
}

/**
 * Decodes header blocks (HPACK, RFC 7541). Blocks must be decoded in arrival order, because each block can change the
 * meaning of later ones.
 *
 * After its first call, an etcd client that sets no deadlines sends only indexed fields, and the same ones each time. A
 * short block that holds only indexes is therefore cached, keyed by its bytes, until the dynamic table changes.
 */
export class HeaderDecoder {
  readonly #maxListBytes: number;
  readonly #table = new HeaderTable();
  readonly #cache = new Map<number, CachedBlock>();
  #cacheVersion = 0;
  readonly #scratch = new Uint8Array(maxDecodedBytes(SHORT_STRING_BYTES));
  #bytes: Uint8Array = this.#scratch;
  #offset = 0;
  #end = 0;

  /** Header lists larger than `maxListBytes`, as HPACK counts them, are truncated. */
  constructor(maxListBytes: number) {
    this.#maxListBytes = maxListBytes;
  }

  /**
   * Decodes the block in the range [from, to) of `bytes`. Every error is thrown as a `ConnectionError`, because the
   * client's and the server's dynamic tables may differ afterwards.
   */
  decode(bytes: Uint8Array, from: number, to: number): RequestHeaders {
    const hash = hashOfIndexes(bytes, from, to);
    if (hash === undefined) return this.#decode(bytes, from, to);
    if (this.#cacheVersion !== this.#table.version) {
      this.#cache.clear();
      this.#cacheVersion = this.#table.version;
    }
    const cached = this.#cache.get(hash);
    if (cached && equalsBlock(cached.block, bytes, from, to)) return cached.headers;
    const headers = this.#decode(bytes, from, to);
    if (this.#cache.size < MAX_CACHED_BLOCKS) {
      this.#cache.set(hash, { block: bytes.slice(from, to), headers });
    }
    return headers;
  }

  #decode(bytes: Uint8Array, from: number, to: number): RequestHeaders {
    this.#bytes = bytes;
    this.#offset = from;
    this.#end = to;
    const fields: HeaderField[] = [];
    let remainingBytes = this.#maxListBytes;
    while (this.#offset < this.#end) {
      const field = this.#readField(fields.length === 0);
      if (!field) continue;
      remainingBytes -= field.size;
      // Fields beyond the size limit are decoded and dropped, but only up to twice the limit. Go's servers also bound
      // this work.
      if (remainingBytes < -this.#maxListBytes)
        throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "header list too large");
      if (remainingBytes >= 0) fields.push(field);
    }
    return new RequestHeaders(fields, remainingBytes < 0);
  }

  /** Reads one field representation. Returns undefined for a dynamic table size update. */
  #readField(isFirst: boolean): HeaderField | undefined {
    const first = this.#bytes[this.#offset] ?? 0;
    if (first >= 0x80) return this.#indexedField(this.#readInteger(0x7f));
    if (first >= 0x40) {
      const field = this.#readLiteralField(0x3f);
      this.#table.add(field);
      return field;
    }
    if (first < 0x20) return this.#readLiteralField(0x0f);
    const size = this.#readInteger(0x1f);
    if (size > MAX_TABLE_BYTES) throw malformedBlockError("dynamic table size exceeds the advertised limit");
    if (!isFirst && !this.#table.isEmpty) throw malformedBlockError("dynamic table size update after a header field");
    this.#table.resize(size);
    return undefined;
  }

  #indexedField(index: number): HeaderField {
    const field = index === 0 ? undefined : this.#table.at(index);
    if (!field) throw malformedBlockError(`no field with index ${String(index)}`);
    return field;
  }

  #readLiteralField(prefixMask: number): HeaderField {
    const index = this.#readInteger(prefixMask);
    const name = index === 0 ? this.#readString() : this.#indexedField(index).name;
    return headerField(name, this.#readString());
  }

  /** Reads an integer that starts in the low bits of the current byte (RFC 7541, section 5.1). */
  #readInteger(prefixMask: number): number {
    let value = this.#readByte() & prefixMask;
    if (value < prefixMask) return value;
    for (let factor = 1; factor < 2 ** 35; factor *= 128) {
      const byte = this.#readByte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw malformedBlockError("integer too large");
  }

  #readString(): string {
    const isHuffman = (this.#bytes[this.#offset] ?? 0) >= 0x80;
    const length = this.#readInteger(0x7f);
    const from = this.#offset;
    const to = from + length;
    if (to > this.#end) throw malformedBlockError("string extends beyond the block");
    this.#offset = to;
    if (!isHuffman) return byteString(this.#bytes.subarray(from, to));
    const target = length <= SHORT_STRING_BYTES ? this.#scratch : new Uint8Array(maxDecodedBytes(length));
    const decoded = decodeHuffman(this.#bytes, from, to, target);
    if (decoded < 0) throw malformedBlockError("invalid Huffman code");
    return byteString(target.subarray(0, decoded));
  }

  #readByte(): number {
    if (this.#offset >= this.#end) throw malformedBlockError("truncated header field");
    return this.#bytes[this.#offset++] ?? 0;
  }
}

/** Hashes a short block that holds only one-byte indexes. Returns undefined for any other block. */
function hashOfIndexes(bytes: Uint8Array, from: number, to: number): number | undefined {
  if (to - from > MAX_CACHED_BLOCK_BYTES) return undefined;
  let hash = 0;
  for (let offset = from; offset < to; offset++) {
    const byte = bytes[offset] ?? 0;
    if (byte < 0x80 || byte === 0xff) return undefined;
    hash = (Math.imul(hash, 31) + byte) | 0;
  }
  return hash;
}

function equalsBlock(block: Uint8Array, bytes: Uint8Array, from: number, to: number): boolean {
  if (block.length !== to - from) return false;
  for (let i = 0; i < block.length; i++) if (block[i] !== bytes[from + i]) return false;
  return true;
}

function malformedBlockError(reason: string): ConnectionError {
  return new ConnectionError(ErrorCode.COMPRESSION_ERROR, `malformed header block: ${reason}`);
}

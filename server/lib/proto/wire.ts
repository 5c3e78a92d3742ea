import { assert } from "../base/assert.ts";
import { WireError } from "./wire-error.ts";

/**
 * Protobuf's wire format, for the hand-written codecs of frequent messages. A codec first computes the size and then
 * writes the bytes, so that a message and all its nested messages go directly into one buffer of the right length.
 */

/** The supported protobuf wire types. Groups are rejected. */
export const WireType = {
  Varint: 0,
  Fixed64: 1,
  Bytes: 2,
  Fixed32: 5,
} as const;

/** Used to split a bigint into 32-bit halves, and to join them, without allocating intermediate bigints. */
const scratch = new DataView(new ArrayBuffer(8));

/** Returns the size of a non-negative integer as a varint. */
export function varintSize(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x200000) return 3;
  if (value < 0x10000000) return 4;
  if (value < 0x800000000) return 5;
  if (value < 0x40000000000) return 6;
  return value < 0x2000000000000 ? 7 : 8;
}

/** Returns the size of a 64-bit integer as a varint. Negative values are encoded in two's complement. */
export function bigVarintSize(value: bigint): number {
  scratch.setBigUint64(0, value);
  const high = scratch.getUint32(0);
  return high === 0 ? varintSize(scratch.getUint32(4)) : sizeFromHighBits(high);
}

function sizeFromHighBits(high: number): number {
  if (high < 0x8) return 5;
  if (high < 0x400) return 6;
  if (high < 0x20000) return 7;
  if (high < 0x1000000) return 8;
  return high < 0x80000000 ? 9 : 10;
}

/** Writes fields one after the other into a buffer that the caller has sized. */
export class WireWriter {
  readonly buffer: Uint8Array;
  /** The offset of the next byte to write. */
  position: number;

  constructor(buffer: Uint8Array, position = 0) {
    this.buffer = buffer;
    this.position = position;
  }

  /** Writes one raw byte, such as a tag below 0x80, a bool or a small enum. */
  byte(value: number): void {
    this.buffer[this.position++] = value;
  }

  varint(value: number): void {
    assert(value >= 0 && Number.isSafeInteger(value), "a counter is a safe, non-negative integer");
    let rest = value;
    for (; rest >= 0x80000000; rest = Math.floor(rest / 128)) this.buffer[this.position++] = (rest % 128) | 0x80;
    for (; rest >= 0x80; rest >>>= 7) this.buffer[this.position++] = (rest & 0x7f) | 0x80;
    this.buffer[this.position++] = rest;
  }

  bigVarint(value: bigint): void {
    scratch.setBigUint64(0, value);
    let high = scratch.getUint32(0);
    let low = scratch.getUint32(4);
    for (; high !== 0; high >>>= 7) {
      this.buffer[this.position++] = (low & 0x7f) | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
    }
    for (; low >= 0x80; low >>>= 7) this.buffer[this.position++] = (low & 0x7f) | 0x80;
    this.buffer[this.position++] = low;
  }

  /** Writes the length and content of a bytes field. */
  bytes(value: Uint8Array): void {
    this.varint(value.length);
    this.raw(value);
  }

  /** Writes a bytes field with a one-byte tag. Omits an empty value, as Go's protobuf encoder does. */
  bytesField(tag: number, value: Uint8Array): void {
    if (value.length === 0) return;
    this.byte(tag);
    this.bytes(value);
  }

  /** Writes a 64-bit field with a one-byte tag. Omits zero. */
  numberField(tag: number, value: bigint): void {
    if (value === 0n) return;
    this.byte(tag);
    this.bigVarint(value);
  }

  /** Writes an enum field with a one-byte tag. Omits zero. */
  enumField(tag: number, value: number): void {
    if (value === 0) return;
    this.byte(tag);
    this.bigVarint(BigInt(value));
  }

  /** Writes a bool field with a one-byte tag. Omits false. */
  flagField(tag: number, isSet: boolean): void {
    if (!isSet) return;
    this.byte(tag);
    this.byte(1);
  }

  /** Writes bytes without a length prefix. */
  raw(value: Uint8Array): void {
    // For a few dozen bytes, a loop is faster than calling the native `set`.
    if (value.length > 32) this.buffer.set(value, this.position);
    else for (let i = 0; i < value.length; i++) this.buffer[this.position + i] = value[i] ?? 0;
    this.position += value.length;
  }
}

const EMPTY = new Uint8Array(0);

/** Reads fields sequentially. The byte strings that it returns are views of its buffer, never copies. */
export class WireReader {
  readonly #buffer: Uint8Array;
  #position: number;
  #end: number;

  constructor(buffer: Uint8Array, position = 0, end = buffer.length) {
    this.#buffer = buffer;
    this.#position = position;
    this.#end = end;
  }

  /** Whether the reader has reached the end of the message, or of the nested message that it has entered. */
  get done(): boolean {
    return this.#position >= this.#end;
  }

  /** Returns the next byte without consuming it, or undefined at the end. */
  peek(): number | undefined {
    return this.done ? undefined : this.#buffer[this.#position];
  }

  /** The offset of the next byte to read. */
  get position(): number {
    return this.#position;
  }

  /** Reads the next field's number and wire type: `number << 3 | type`. */
  tag(): number {
    const tag = this.varint();
    if (tag < 8 || tag > 0xffffffff) throw new WireError(`illegal tag ${tag}`);
    return tag;
  }

  /** Reads a varint as a number. Rejects values that are not safe integers. */
  varint(): number {
    const first = this.#readByte();
    if (first < 0x80) return first;
    let value = first & 0x7f;
    let factor = 128;
    for (let i = 1; i < 8; i++) {
      const byte = this.#readByte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return requireSafeInteger(value);
      factor *= 128;
    }
    throw new WireError("a counter exceeds 2^53");
  }

  /** Reads a varint as an unsigned 64-bit integer. */
  bigVarint(): bigint {
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.#readByte();
      if (shift < 28) low |= (byte & 0x7f) << shift;
      else if (shift === 28) {
        low |= (byte & 0x7f) << 28;
        high = (byte & 0x7f) >>> 4;
      } else high |= (byte & 0x7f) << (shift - 32);
      if (byte < 0x80) {
        scratch.setInt32(0, high);
        scratch.setInt32(4, low);
        return scratch.getBigUint64(0);
      }
    }
    throw new WireError("a varint is longer than 10 bytes");
  }

  bool(): boolean {
    return this.bigVarint() !== 0n;
  }

  bytes(): Uint8Array {
    const length = this.#readLength();
    const start = this.#position;
    this.#position += length;
    // Many fields are empty, and each new view would use about a hundred bytes of memory.
    if (length === 0) return EMPTY;
    return new Uint8Array(this.#buffer.buffer, this.#buffer.byteOffset + start, length);
  }

  /** Limits the reader to the nested message that follows. Pass the result to `leave` after reading that message. */
  enter(): number {
    const length = this.#readLength();
    const outerEnd = this.#end;
    this.#end = this.#position + length;
    return outerEnd;
  }

  leave(outerEnd: number): void {
    this.#end = outerEnd;
  }

  /**
   * Skips an unknown field. Throws if the field number is at most `lastKnownField`, because it is then a known field
   * with the wrong wire type.
   */
  skip(tag: number, lastKnownField: number): void {
    if (tag >>> 3 <= lastKnownField) throw new WireError(`field ${tag >>> 3} cannot have wire type ${tag & 7}`);
    switch (tag & 7) {
      case WireType.Varint:
        return this.#skipVarint();
      case WireType.Fixed64:
        return this.#advance(8);
      case WireType.Bytes:
        return this.#advance(this.#readLength());
      case WireType.Fixed32:
        return this.#advance(4);
      default:
        throw new WireError(`illegal wire type ${tag & 7}`);
    }
  }

  #skipVarint(): void {
    for (let bytes = 0; bytes < 10; bytes++) if (this.#readByte() < 0x80) return;
    throw new WireError("a varint is longer than 10 bytes");
  }

  #advance(length: number): void {
    if (length > this.#end - this.#position) throw new WireError("truncated field");
    this.#position += length;
  }

  #readLength(): number {
    const length = this.varint();
    if (length > this.#end - this.#position) throw new WireError("truncated field");
    return length;
  }

  #readByte(): number {
    if (this.#position >= this.#end) throw new WireError("truncated varint");
    return this.#buffer[this.#position++] ?? 0;
  }
}

function requireSafeInteger(value: number): number {
  if (!Number.isSafeInteger(value)) throw new WireError("a counter exceeds 2^53");
  return value;
}

/** Reads a length-delimited message with `read`, and leaves the reader positioned after it. */
export function readNested<T>(reader: WireReader, read: (reader: WireReader) => T): T {
  const outer = reader.enter();
  const value = read(reader);
  reader.leave(outer);
  return value;
}

/** Returns the number of bytes that `bytesField` writes. */
export function bytesFieldSize({ length }: Uint8Array): number {
  return length === 0 ? 0 : lengthDelimitedSize(length);
}

/** Returns the number of bytes that `numberField` writes. */
export function numberFieldSize(value: bigint): number {
  return value === 0n ? 0 : 1 + bigVarintSize(value);
}

/** Returns the number of bytes that `enumField` writes. */
export function enumFieldSize(value: number): number {
  return value === 0 ? 0 : 1 + bigVarintSize(BigInt(value));
}

/** Returns the size of a length-delimited field with a one-byte tag. */
export function lengthDelimitedSize(length: number): number {
  return 1 + varintSize(length) + length;
}

import { ScalarType, type DescField, type DescMessage } from "@bufbuild/protobuf";
import { WireError } from "./wire-error.ts";
import { WireType } from "./wire.ts";

/**
 * The maximum number of objects that decoding a message may create. Each nested message, list element and unknown field
 * counts as one object. A request can hold a million objects, and decoding them would block the event loop for seconds.
 * A transaction with 50,000 operations needs half of this limit.
 */
const MAX_OBJECTS = 200_000;
/** The approximate memory that one decoded object uses. */
const OBJECT_BYTES = 200;
/** Groups are a deprecated way to nest fields. The API does not use them. */
const GROUP_START = 3;
const GROUP_END = 4;
const MAX_TAG = 0xffff_ffff;
/**
 * The scan does not descend below this nesting depth. The decoder itself never goes deeper than the nesting limit for
 * transactions.
 */
const MAX_DEPTH = 1000;

/** Properties of an encoded message, determined without decoding it. */
export interface MessageScan {
  /** Whether the object limit is exceeded. Counting stops at that limit. */
  readonly hasTooManyObjects: boolean;
  /** The estimated memory that the decoded message uses. */
  readonly decodedBytes: number;
  /** The number of levels of messages, including the outermost one. Counting stops at `MAX_DEPTH`. */
  readonly levels: number;
  /** The offsets of the tags of oneof fields that are overridden by a later field of the same oneof. */
  readonly replacedTags: readonly number[];
}

/** Checks whether a message holds more than `MAX_OBJECTS` objects, and would therefore take too long to decode. */
export function hasTooManyObjects(type: DescMessage, bytes: Uint8Array): boolean {
  return bytes.length > MAX_OBJECTS && scanMessage(type, bytes).hasTooManyObjects;
}

/**
 * Scans a message without decoding it. Throws a WireError for a known field with the wrong wire type, for an illegal
 * tag, and for a field that extends beyond its message. Other errors are left to the decoder.
 */
export function scanMessage(type: DescMessage, bytes: Uint8Array): MessageScan {
  const scanner = new MessageScanner(bytes);
  scanner.scanFields(type, bytes.length, 0);
  const { objectCount, levels, replacedTags } = scanner;
  return {
    hasTooManyObjects: objectCount > MAX_OBJECTS,
    decodedBytes: bytes.length + objectCount * OBJECT_BYTES,
    levels,
    replacedTags,
  };
}

/** Scans the fields of an encoded message once. */
class MessageScanner {
  objectCount = 0;
  levels = 0;
  readonly replacedTags: number[] = [];
  readonly #bytes: Uint8Array;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  scanFields(type: DescMessage, limit: number, depth: number): void {
    const fields = fieldsByNumber(type);
    this.levels = Math.max(this.levels, depth + 1);
    let oneofTagOffset: number | undefined;
    while (this.#offset < limit && this.objectCount <= MAX_OBJECTS) {
      const tagOffset = this.#offset;
      const tag = this.#readTag();
      const wireType = tag % 8;
      const known = fields.get(Math.floor(tag / 8));
      if (known && wireType !== known.wireType && !(known.isPackable && wireType === WireType.Bytes))
        throw new WireError(`wrong wireType = ${String(wireType)} for field ${known.field.name}`);
      if (!known || known.field.fieldKind === "list") this.objectCount++;
      if (known?.field.oneof) {
        if (oneofTagOffset !== undefined) this.replacedTags.push(oneofTagOffset);
        oneofTagOffset = tagOffset;
      }
      if (wireType === WireType.Bytes) this.#scanValue(known, this.#readLength(limit), depth + 1);
      else if (wireType === GROUP_START) this.#skipGroup(limit);
      else this.#skipNumber(wireType);
    }
    if (this.#offset > limit) throw unexpectedEof();
  }

  /** Skips a group. The fields inside it do not belong to the message. */
  #skipGroup(limit: number): void {
    for (let depth = 1; depth > 0 && this.objectCount <= MAX_OBJECTS;) {
      if (this.#offset >= limit) throw unexpectedEof();
      const wireType = this.#readTag() % 8;
      this.objectCount++;
      if (wireType === GROUP_START) depth++;
      else if (wireType === GROUP_END) depth--;
      else if (wireType === WireType.Bytes) this.#scanValue(undefined, this.#readLength(limit), 0);
      else this.#skipNumber(wireType);
    }
  }

  #skipNumber(wireType: number): void {
    if (wireType === WireType.Varint) this.#readVarint();
    else if (wireType === WireType.Fixed64) this.#offset += 8;
    else if (wireType === WireType.Fixed32) this.#offset += 4;
  }

  #scanValue(known: KnownField | undefined, length: number, depth: number): void {
    const end = this.#offset + length;
    const field = known?.field;
    if (field?.message && depth < MAX_DEPTH) {
      if (field.fieldKind !== "list") this.objectCount++;
      this.scanFields(field.message, end, depth);
    } else if (known?.isPackable === true) {
      // All packed lists in the API hold varints.
      if (length > 0 && (this.#bytes[end - 1] ?? 0) >= 0x80) throw unexpectedEof();
      this.objectCount += length;
    }
    this.#offset = end;
  }

  /**
   * Reads a tag, and rejects one that exceeds 32 bits. The decoder keeps only the lower 32 bits of a tag or length, so
   * it would see different fields than this scan.
   */
  #readTag(): number {
    const tag = this.#readVarint();
    if (!(tag <= MAX_TAG)) throw new WireError("illegal tag");
    return tag;
  }

  #readLength(limit: number): number {
    const length = this.#readVarint();
    if (!(this.#offset + length <= limit)) throw unexpectedEof();
    return length;
  }

  #readVarint(): number {
    let value = 0;
    for (let factor = 1; this.#offset < this.#bytes.length; factor *= 128) {
      const byte = this.#bytes[this.#offset++] ?? 0;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) break;
    }
    return value;
  }
}

/**
 * Creates the error for a field that overruns its message. The decoder would continue from the end of that field and
 * see different fields than the scan.
 */
function unexpectedEof(): WireError {
  return new WireError("unexpected EOF");
}

interface KnownField {
  readonly field: DescField;
  readonly wireType: number;
  /** Whether the field is a list of numbers, which may also arrive packed into one byte string. */
  readonly isPackable: boolean;
}

const knownFields = new WeakMap<DescMessage, ReadonlyMap<number, KnownField>>();

function fieldsByNumber(type: DescMessage): ReadonlyMap<number, KnownField> {
  let fields = knownFields.get(type);
  if (!fields) knownFields.set(type, (fields = new Map(type.fields.map((field) => [field.number, knownField(field)]))));
  return fields;
}

function knownField(field: DescField): KnownField {
  const isNumber =
    field.enum !== undefined || (field.scalar !== undefined && !LENGTH_DELIMITED_TYPES.has(field.scalar));
  const wireType = isNumber && field.fieldKind !== "map" ? wireTypeOf(field.scalar) : WireType.Bytes;
  return { field, wireType, isPackable: isNumber && field.fieldKind === "list" };
}

const LENGTH_DELIMITED_TYPES: ReadonlySet<ScalarType> = new Set([ScalarType.STRING, ScalarType.BYTES]);
const FIXED64_TYPES: ReadonlySet<ScalarType> = new Set([ScalarType.DOUBLE, ScalarType.FIXED64, ScalarType.SFIXED64]);
const FIXED32_TYPES: ReadonlySet<ScalarType> = new Set([ScalarType.FLOAT, ScalarType.FIXED32, ScalarType.SFIXED32]);

function wireTypeOf(scalar: ScalarType | undefined): number {
  if (scalar === undefined) return WireType.Varint;
  if (FIXED64_TYPES.has(scalar)) return WireType.Fixed64;
  return FIXED32_TYPES.has(scalar) ? WireType.Fixed32 : WireType.Varint;
}

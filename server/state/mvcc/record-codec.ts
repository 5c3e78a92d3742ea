import { REVISION_BYTES } from "../../storage/backend/revision.ts";
import type { KeyHistory } from "./key-history.ts";
import type { KeyVersion } from "./key-version.ts";
import type { LeaseId, Revision } from "../../lib/base/ids.ts";
import { Slab } from "../../lib/base/slab.ts";
import type { KeyValue } from "../../lib/proto/gen/kv_pb.js";
import {
  bytesFieldSize,
  lengthDelimitedSize,
  numberFieldSize,
  varintSize,
  WireReader,
  WireWriter,
} from "../../lib/proto/wire.ts";
import { WireError } from "../../lib/proto/wire-error.ts";
import { equalBytes } from "../../lib/base/bytes.ts";

/** The fields of a record other than its key and value. */
export interface RecordVersion {
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  readonly version: number;
  readonly lease: LeaseId;
}

const TAG = { key: 0x0a, create: 0x10, mod: 0x18, version: 0x20, value: 0x2a, lease: 0x30 } as const;
const LAST_FIELD = 6;
const EMPTY = new Uint8Array();
const recordSlab = new Slab();
/**
 * Tombstones have their own slab (a large buffer from which small arrays are allocated). In a shared slab, one cached
 * record could keep thousands of tombstones in memory that the cache's size does not include.
 */
const tombstoneSlab = new Slab();

/**
 * Encodes a record as an mvccpb.KeyValue exactly as Go does, omitting zero values, because HashKV depends on every
 * byte. The array comes from a slab, because records are numerous and have similar lifetimes.
 */
export function encodeRecord(key: Uint8Array, value: Uint8Array, metadata: RecordVersion): Uint8Array {
  const { createRevision, modRevision, version, lease } = metadata;
  const size =
    bytesFieldSize(key) +
    counterSize(createRevision) +
    counterSize(modRevision) +
    counterSize(version) +
    bytesFieldSize(value) +
    numberFieldSize(lease);
  const writer = new WireWriter(recordSlab.take(size));
  writer.bytesField(TAG.key, key);
  writeCounter(writer, TAG.create, createRevision);
  writeCounter(writer, TAG.mod, modRevision);
  writeCounter(writer, TAG.version, version);
  writer.bytesField(TAG.value, value);
  writer.numberField(TAG.lease, lease);
  return writer.buffer;
}

/**
 * Returns the encoded size of a version's key, value and lease, or 0 for a tombstone. Unlike the size of the row, it
 * does not grow with the revisions.
 */
export function payloadBytes({ isTombstone, rowBytes, createRevision, main, version }: KeyVersion): number {
  if (isTombstone) return 0;
  return rowBytes - REVISION_BYTES - counterSize(createRevision) - counterSize(main) - counterSize(version);
}

/** Returns the `payloadBytes` of the version that a put creates. */
export function putPayloadBytes({ key, value, lease }: Pick<KeyValue, "key" | "value" | "lease">): number {
  return bytesFieldSize(key) + bytesFieldSize(value) + numberFieldSize(lease);
}

/** Returns the size of what `writeKeyRecord` writes. */
export function keyRecordSize(
  keyLength: number,
  { createRevision, main, version }: KeyVersion,
  lease: LeaseId,
): number {
  const counterBytes = counterSize(createRevision) + counterSize(main) + counterSize(version);
  return lengthDelimitedSize(keyLength) + counterBytes + numberFieldSize(lease);
}

/** Writes a record without its value. */
export function writeKeyRecord(
  writer: WireWriter,
  history: KeyHistory,
  { createRevision, main, version }: KeyVersion,
  lease: LeaseId,
): void {
  writer.byte(TAG.key);
  writer.varint(history.keyLength);
  writer.position = history.copyKey(writer.buffer, writer.position);
  writeCounter(writer, TAG.create, createRevision);
  writeCounter(writer, TAG.mod, main);
  writeCounter(writer, TAG.version, version);
  writer.numberField(TAG.lease, lease);
}

/** Encodes the record of a deletion, which holds only the key. */
export function encodeTombstone(key: Uint8Array): Uint8Array {
  const writer = new WireWriter(tombstoneSlab.take(bytesFieldSize(key)));
  writer.bytesField(TAG.key, key);
  return writer.buffer;
}

/**
 * Decodes a record into a new message. Its key and value are views of the record. An empty record yields an empty
 * message.
 */
export function decodeRecord(record: Uint8Array): KeyValue {
  const kv: KeyValue = {
    $typeName: "mvccpb.KeyValue",
    key: EMPTY,
    createRevision: 0n,
    modRevision: 0n,
    version: 0n,
    value: EMPTY,
    lease: 0n,
  };
  const reader = new WireReader(record);
  while (!reader.done) readField(reader, kv);
  return kv;
}

/**
 * Decodes the fields before the value, from bytes that may be damaged or cut off. Returns undefined if they do not begin
 * like the record of a put.
 */
export function decodeRecordHeader(bytes: Uint8Array): Omit<KeyValue, "value" | "lease"> | undefined {
  const kv = decodeRecord(EMPTY);
  const reader = new WireReader(bytes);
  try {
    for (const tag of [TAG.key, TAG.create, TAG.mod, TAG.version]) {
      if (reader.peek() !== tag) return undefined;
      readField(reader, kv);
    }
    return kv;
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}

/** Checks whether bytes that may be damaged are the record of a deletion. */
export function isTombstoneRecord(bytes: Uint8Array): boolean {
  try {
    return bytes.length > 0 && equalBytes(encodeTombstone(recordKey(bytes)), bytes);
  } catch (error) {
    if (error instanceof WireError) return false;
    throw error;
  }
}

/** Returns a view of the record's key. */
export function recordKey(record: Uint8Array): Uint8Array {
  return bytesField(record, TAG.key);
}

/** Returns a view of the record's value. */
export function recordValue(record: Uint8Array): Uint8Array {
  return bytesField(record, TAG.value);
}

function bytesField(record: Uint8Array, fieldTag: number): Uint8Array {
  const reader = new WireReader(record);
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === fieldTag) return reader.bytes();
    reader.skip(tag, 0);
  }
  return EMPTY;
}

/** Returns a copy of the record without its value, or the record itself if the value is empty. */
export function withoutValue(record: Uint8Array): Uint8Array {
  const value = recordValue(record);
  if (value.length === 0) return record;
  const end = value.byteOffset - record.byteOffset + value.length;
  const start = end - bytesFieldSize(value);
  const stripped = new Uint8Array(record.length - (end - start));
  stripped.set(record.subarray(0, start));
  stripped.set(record.subarray(end), start);
  return stripped;
}

function readField(reader: WireReader, kv: KeyValue): void {
  const tag = reader.tag();
  switch (tag) {
    case TAG.key:
      kv.key = reader.bytes();
      return;
    case TAG.create:
      kv.createRevision = BigInt(reader.varint());
      return;
    case TAG.mod:
      kv.modRevision = BigInt(reader.varint());
      return;
    case TAG.version:
      kv.version = BigInt(reader.varint());
      return;
    case TAG.value:
      kv.value = reader.bytes();
      return;
    case TAG.lease:
      kv.lease = BigInt.asIntN(64, reader.bigVarint());
      return;
    default:
      reader.skip(tag, LAST_FIELD);
  }
}

function counterSize(value: number): number {
  return value === 0 ? 0 : 1 + varintSize(value);
}

function writeCounter(writer: WireWriter, tag: number, value: number): void {
  if (value === 0) return;
  writer.byte(tag);
  writer.varint(value);
}

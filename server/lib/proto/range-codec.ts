import { decodeRequest } from "./decode-request.ts";
import { RangeRequestSchema, type RangeRequest } from "./gen/rpc_pb.js";
import { tryFastDecode } from "./try-fast-decode.ts";
import { bytesFieldSize, enumFieldSize, numberFieldSize, type WireReader, WireWriter } from "./wire.ts";

const TAG = {
  key: 0x0a,
  rangeEnd: 0x12,
  limit: 0x18,
  revision: 0x20,
  sortOrder: 0x28,
  sortTarget: 0x30,
  serializable: 0x38,
  keysOnly: 0x40,
  countOnly: 0x48,
  minModRevision: 0x50,
  maxModRevision: 0x58,
  minCreateRevision: 0x60,
  maxCreateRevision: 0x68,
} as const;
const EMPTY = new Uint8Array(0);

/**
 * Decodes an etcdserverpb.RangeRequest to the same value as the generated codec in a tenth of the time. Sort orders,
 * revision filters and other uncommon fields are left to the generated codec.
 */
export function decodeRange(bytes: Uint8Array): RangeRequest {
  return tryFastDecode(bytes, readRange) ?? decodeRequest(RangeRequestSchema, bytes);
}

/**
 * Reads a range request at the reader's position. Returns undefined if it has a field that this reader does not handle.
 */
export function readRange(reader: WireReader): RangeRequest | undefined {
  const range: RangeRequest = {
    $typeName: "etcdserverpb.RangeRequest",
    key: EMPTY,
    rangeEnd: EMPTY,
    limit: 0n,
    revision: 0n,
    sortOrder: 0,
    sortTarget: 0,
    serializable: false,
    keysOnly: false,
    countOnly: false,
    minModRevision: 0n,
    maxModRevision: 0n,
    minCreateRevision: 0n,
    maxCreateRevision: 0n,
  };
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === TAG.key) range.key = reader.bytes();
    else if (tag === TAG.rangeEnd) range.rangeEnd = reader.bytes();
    else if (tag === TAG.limit) range.limit = BigInt.asIntN(64, reader.bigVarint());
    else if (tag === TAG.revision) range.revision = BigInt.asIntN(64, reader.bigVarint());
    else if (tag === TAG.serializable) range.serializable = reader.bool();
    else return undefined;
  }
  return range;
}

/** Encodes an etcdserverpb.RangeRequest to the same bytes as the generated codec. */
export function encodeRange(range: RangeRequest): Buffer {
  const bytes = Buffer.allocUnsafe(rangeSize(range));
  writeRange(new WireWriter(bytes), range);
  return bytes;
}

/** Returns the encoded size of a range request, without tag or length. */
export function rangeSize(range: RangeRequest): number {
  const { limit, revision, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = range;
  let size = bytesFieldSize(range.key) + bytesFieldSize(range.rangeEnd);
  size += numberFieldSize(limit) + numberFieldSize(revision);
  size += enumFieldSize(range.sortOrder) + enumFieldSize(range.sortTarget);
  size += (range.serializable ? 2 : 0) + (range.keysOnly ? 2 : 0) + (range.countOnly ? 2 : 0);
  size += numberFieldSize(minModRevision) + numberFieldSize(maxModRevision);
  return size + numberFieldSize(minCreateRevision) + numberFieldSize(maxCreateRevision);
}

export function writeRange(writer: WireWriter, range: RangeRequest): void {
  writer.bytesField(TAG.key, range.key);
  writer.bytesField(TAG.rangeEnd, range.rangeEnd);
  writer.numberField(TAG.limit, range.limit);
  writer.numberField(TAG.revision, range.revision);
  writer.enumField(TAG.sortOrder, range.sortOrder);
  writer.enumField(TAG.sortTarget, range.sortTarget);
  writer.flagField(TAG.serializable, range.serializable);
  writer.flagField(TAG.keysOnly, range.keysOnly);
  writer.flagField(TAG.countOnly, range.countOnly);
  writer.numberField(TAG.minModRevision, range.minModRevision);
  writer.numberField(TAG.maxModRevision, range.maxModRevision);
  writer.numberField(TAG.minCreateRevision, range.minCreateRevision);
  writer.numberField(TAG.maxCreateRevision, range.maxCreateRevision);
}

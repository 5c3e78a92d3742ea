import { Slab } from "../base/slab.ts";
import type { InternalRaftRequest } from "./gen/raft_internal_pb.js";
import type { PutRequest, TxnRequest } from "./gen/rpc_pb.js";
import { cacheDecodedRequest, takeCachedRequest, takeEncodedTxn } from "./wire-cache.ts";
import { tryFastDecode } from "./try-fast-decode.ts";
import { putSize, readPut, writePut } from "./put-codec.ts";
import { canFastEncodeTxn, readTxn, txnSize, writeTxn } from "./txn-codec.ts";
import { lengthDelimitedSize, numberFieldSize, WireWriter, type WireReader } from "./wire.ts";

/*
 * A fast codec for log entries that hold a put or a transaction: an etcdserverpb.InternalRaftRequest with the request
 * and a header. It produces the same bytes and values as the generated codec in a tenth of the time. Unusual input is
 * left to the generated codec.
 */

const TAG = { put: 0x22, txn: 0x32, header: 802 } as const;
/** The header's tag takes two bytes. */
const HEADER_TAG_BYTES = [0xa2, 0x06] as const;
const HEADER_FIELD_TAG = { id: 0x08, username: 0x12, authRevision: 0x18 } as const;
/** Usernames with other characters are left to the generated codec. */
const PRINTABLE_ASCII = /^[\x20-\x7e]*$/;

/**
 * Entries are allocated from shared buffers (slabs) because they have similar lifetimes: they stay in the Raft log
 * until it is compacted.
 */
const entrySlab = new Slab();

/** The ID of a request and the user who made it. */
export interface EntryOrigin {
  readonly id: bigint;
  /** Empty while authentication is disabled. */
  readonly username: string;
  readonly authRevision: bigint;
}

/** Encodes a put as a log entry. Returns undefined if the generated codec must encode it. */
export function encodePutEntry(put: PutRequest, origin: EntryOrigin): Uint8Array | undefined {
  if (!isPrintableAscii(origin.username)) return undefined;
  return encodeEntry(TAG.put, put, putSize(put), writePut, origin);
}

/** Encodes a transaction as a log entry. Returns undefined if the generated codec must encode it. */
export function encodeTxnEntry(txn: TxnRequest, origin: EntryOrigin): Uint8Array | undefined {
  if (!isPrintableAscii(origin.username)) return undefined;
  const encoded = takeEncodedTxn(txn);
  if (!encoded && !canFastEncodeTxn(txn)) return undefined;
  const data = encoded
    ? encodeEntry(TAG.txn, encoded, encoded.length, (writer, bytes) => writer.raw(bytes), origin)
    : encodeEntry(TAG.txn, txn, txnSize(txn), writeTxn, origin);
  cacheDecodedRequest(data, () => ({ ...createEntryRequest(origin), txn }));
  return data;
}

/**
 * Decodes a put or transaction entry, whether this codec or etcd wrote it. Returns undefined if the generated codec
 * must decode the entry.
 */
export function tryFastDecodeEntry(data: Uint8Array): InternalRaftRequest | undefined {
  const [tag] = data;
  return tag === TAG.put || tag === TAG.txn ? (takeCachedRequest(data) ?? tryFastDecode(data, readEntry)) : undefined;
}

function encodeEntry<T>(
  tag: number,
  request: T,
  length: number,
  write: (writer: WireWriter, request: T) => void,
  { id, username, authRevision }: EntryOrigin,
): Uint8Array {
  const nameLength = username === "" ? 0 : lengthDelimitedSize(username.length);
  const headerLength = numberFieldSize(id) + nameLength + numberFieldSize(authRevision);
  const size = lengthDelimitedSize(length) + 1 + lengthDelimitedSize(headerLength);
  const writer = new WireWriter(entrySlab.take(size));
  writer.byte(tag);
  writer.varint(length);
  write(writer, request);
  for (const byte of HEADER_TAG_BYTES) writer.byte(byte);
  writer.varint(headerLength);
  writer.numberField(HEADER_FIELD_TAG.id, id);
  if (username !== "") writer.bytesField(HEADER_FIELD_TAG.username, Buffer.from(username, "latin1"));
  writer.numberField(HEADER_FIELD_TAG.authRevision, authRevision);
  return writer.buffer;
}

function readEntry(reader: WireReader): InternalRaftRequest | undefined {
  const isPut = reader.tag() === TAG.put;
  const end = reader.enter();
  const request = isPut ? readPut(reader) : readTxn(reader);
  if (!request || !reader.done) return undefined;
  reader.leave(end);
  if (reader.done || reader.tag() !== TAG.header) return undefined;
  const headerEnd = reader.enter();
  const entry = readOrigin(reader);
  if (!entry) return undefined;
  reader.leave(headerEnd);
  if (!reader.done) return undefined;
  if (request.$typeName === "etcdserverpb.PutRequest") entry.put = request;
  else entry.txn = request;
  return entry;
}

function readOrigin(reader: WireReader): InternalRaftRequest | undefined {
  let id = 0n;
  let username = "";
  let authRevision = 0n;
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === HEADER_FIELD_TAG.id) id = reader.bigVarint();
    else if (tag === HEADER_FIELD_TAG.username) username = Buffer.from(reader.bytes()).toString("latin1");
    else if (tag === HEADER_FIELD_TAG.authRevision) authRevision = reader.bigVarint();
    else return undefined;
  }
  return isPrintableAscii(username) ? createEntryRequest({ id, username, authRevision }) : undefined;
}

/** Tests for the empty name first, because that is the common case and is faster than the regular expression. */
function isPrintableAscii(name: string): boolean {
  return name === "" || PRINTABLE_ASCII.test(name);
}

function createEntryRequest({ id, username, authRevision }: EntryOrigin): InternalRaftRequest {
  const header = { $typeName: "etcdserverpb.RequestHeader", ID: id, username, authRevision } as const;
  return { $typeName: "etcdserverpb.InternalRaftRequest", ID: 0n, header };
}

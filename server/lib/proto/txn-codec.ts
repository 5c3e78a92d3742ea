import { assert } from "../base/assert.ts";
import type { Slices } from "../base/slices.ts";
import type { Compare, DeleteRangeRequest, RequestOp, TxnRequest } from "./gen/rpc_pb.js";
import { putSize, readPut, writePut } from "./put-codec.ts";
import { rangeSize, readRange, writeRange } from "./range-codec.ts";
import {
  bytesFieldSize,
  enumFieldSize,
  lengthDelimitedSize,
  numberFieldSize,
  type WireReader,
  varintSize,
  WireWriter,
} from "./wire.ts";

/*
 * A hand-written codec for etcdserverpb.TxnRequest. It handles comparisons, puts, ranges and deletes, which make up
 * most of Kubernetes' writes. It also handles nested transactions, which may hold tens of thousands of operations.
 */

const TAG = { compare: 0x0a, success: 0x12, failure: 0x1a } as const;
const OP_TAG = { range: 0x0a, put: 0x12, deleteRange: 0x1a, txn: 0x22 } as const;
const DELETE_TAG = { key: 0x0a, rangeEnd: 0x12, prevKv: 0x18 } as const;
const COMPARE_TAG = {
  result: 0x08,
  target: 0x10,
  key: 0x1a,
  version: 0x20,
  createRevision: 0x28,
  modRevision: 0x30,
  value: 0x3a,
  lease: 0x40,
  rangeEnd: 514,
} as const;
/** The tag of a comparison's last field takes two bytes. */
const RANGE_END_TAG_BYTES = [0x82, 0x04] as const;
/** The largest known enum value. Larger values are left to the generated codec. */
const MAX_ENUM = 4;

/**
 * The maximum nesting depth of transactions that this codec handles, including the outermost one. The depth is limited
 * because the size of a nested transaction is computed again at each enclosing level.
 */
const MAX_NESTING_LEVELS = 8;

/** The number of operations and comparisons that are read or written in one time slice. */
export const ITEMS_PER_SLICE = 1000;

const EMPTY = new Uint8Array(0);

/**
 * Reads a transaction. Its keys and values are views of the input. Returns undefined if the generated codec must decode
 * it.
 */
export function readTxn(reader: WireReader, remainingLevels = MAX_NESTING_LEVELS): TxnRequest | undefined {
  if (remainingLevels === 0) return undefined;
  const txn = emptyTxn();
  while (!reader.done) {
    const tag = reader.tag();
    if (tag !== TAG.compare && tag !== TAG.success && tag !== TAG.failure) return undefined;
    const outer = reader.enter();
    if (!addItem(txn, tag, tag === TAG.compare ? readCompare(reader) : readOp(reader, remainingLevels)))
      return undefined;
    reader.leave(outer);
  }
  return txn;
}

/** Like `readTxn`, but yields between time slices. Counts the operations and comparisons in `progress`. */
export function* readTxnInSlices(
  reader: WireReader,
  progress: { items: number },
  remainingLevels = MAX_NESTING_LEVELS,
): Slices<TxnRequest | undefined> {
  if (remainingLevels === 0) return undefined;
  const txn = emptyTxn();
  while (!reader.done) {
    if (++progress.items % ITEMS_PER_SLICE === 0) yield;
    const tag = reader.tag();
    if (tag !== TAG.compare && tag !== TAG.success && tag !== TAG.failure) return undefined;
    const outer = reader.enter();
    let item: Compare | RequestOp | undefined;
    if (tag === TAG.compare) item = readCompare(reader);
    else if (reader.peek() !== OP_TAG.txn) item = readOp(reader, remainingLevels);
    else item = yield* readNestedTxnOp(reader, (inner) => readTxnInSlices(inner, progress, remainingLevels - 1));
    if (!addItem(txn, tag, item)) return undefined;
    reader.leave(outer);
  }
  return txn;
}

function* readNestedTxnOp(
  reader: WireReader,
  readInner: (reader: WireReader) => Slices<TxnRequest | undefined>,
): Slices<RequestOp | undefined> {
  reader.tag();
  const outer = reader.enter();
  const value = yield* readInner(reader);
  if (!value) return undefined;
  reader.leave(outer);
  return reader.done ? { $typeName: "etcdserverpb.RequestOp", request: { case: "requestTxn", value } } : undefined;
}

function emptyTxn(): TxnRequest {
  return { $typeName: "etcdserverpb.TxnRequest", compare: [], success: [], failure: [] };
}

/** Adds a comparison or operation to the transaction. Returns false if `item` is undefined. */
function addItem(txn: TxnRequest, tag: number, item: Compare | RequestOp | undefined): boolean {
  if (!item) return false;
  if (item.$typeName === "etcdserverpb.Compare") txn.compare.push(item);
  else (tag === TAG.success ? txn.success : txn.failure).push(item);
  return true;
}

/** Checks whether a transaction has few enough levels for `writeTxn`. */
export function canFastEncodeTxn({ success, failure }: TxnRequest, remainingLevels = MAX_NESTING_LEVELS): boolean {
  const fits = ({ request }: RequestOp): boolean =>
    request.case !== "requestTxn" || canFastEncodeTxn(request.value, remainingLevels - 1);
  return remainingLevels > 0 && success.every(fits) && failure.every(fits);
}

/** Returns the encoded size of a transaction, without tag or length. */
export function txnSize({ compare, success, failure }: TxnRequest): number {
  let size = 0;
  for (const comparison of compare) size += lengthDelimitedSize(compareSize(comparison));
  for (const op of success) size += lengthDelimitedSize(opSize(op));
  for (const op of failure) size += lengthDelimitedSize(opSize(op));
  return size;
}

export function writeTxn(writer: WireWriter, { compare, success, failure }: TxnRequest): void {
  for (const comparison of compare) writeCompare(writer, comparison);
  for (const op of success) writeOp(writer, TAG.success, op);
  for (const op of failure) writeOp(writer, TAG.failure, op);
}

/**
 * Encodes a transaction as `writeTxn` does, but yields between time slices. It fills a buffer of `maxBytes` from the end,
 * so that it knows the length of a nested transaction without measuring it first.
 */
export function* encodeTxnInSlices(txn: TxnRequest, maxBytes: number): Slices<Uint8Array> {
  const writer = new WireWriter(new Uint8Array(maxBytes));
  const start = yield* writeTxnBefore(writer, maxBytes, txn, { items: 0 });
  assert(start >= 0, "a transaction fits in its buffer");
  return writer.buffer.subarray(start);
}

/** Writes a transaction so that it ends at the offset `end`. Returns the offset at which it starts. */
function* writeTxnBefore(
  writer: WireWriter,
  end: number,
  txn: TxnRequest,
  progress: { items: number },
): Slices<number> {
  let start = end;
  for (const branch of ["failure", "success"] as const) {
    for (const op of txn[branch].toReversed()) {
      if (++progress.items % ITEMS_PER_SLICE === 0) yield;
      if (op.request.case === "requestTxn") {
        const inner = yield* writeTxnBefore(writer, start, op.request.value, progress);
        start = writePrefix(writer, TAG[branch], writePrefix(writer, OP_TAG.txn, inner, start), start);
      } else {
        writer.position = start -= lengthDelimitedSize(opSize(op));
        writeOp(writer, TAG[branch], op);
      }
    }
  }
  for (const comparison of txn.compare.toReversed()) {
    if (++progress.items % ITEMS_PER_SLICE === 0) yield;
    writer.position = start -= lengthDelimitedSize(compareSize(comparison));
    writeCompare(writer, comparison);
  }
  return start;
}

/** Writes a tag and a length in front of the bytes from `start` to `end`. Returns the offset of the tag. */
function writePrefix(writer: WireWriter, tag: number, start: number, end: number): number {
  const offset = (writer.position = start - 1 - varintSize(end - start));
  writer.byte(tag);
  writer.varint(end - start);
  return offset;
}

function readOp(reader: WireReader, remainingLevels: number): RequestOp | undefined {
  let request: RequestOp["request"] = { case: undefined };
  while (!reader.done) {
    const tag = reader.tag();
    // A second request in the same operation would have to be merged with the first, so leave that to the generated
    // codec.
    if (request.case !== undefined || (tag & 7) !== 2) return undefined;
    const outer = reader.enter();
    if (tag === OP_TAG.put) {
      const value = readPut(reader);
      if (!value) return undefined;
      request = { case: "requestPut", value };
    } else if (tag === OP_TAG.range) {
      const value = readRange(reader);
      if (!value) return undefined;
      request = { case: "requestRange", value };
    } else if (tag === OP_TAG.deleteRange) {
      const value = readDeleteRange(reader);
      if (!value) return undefined;
      request = { case: "requestDeleteRange", value };
    } else if (tag === OP_TAG.txn) {
      const value = readTxn(reader, remainingLevels - 1);
      if (!value) return undefined;
      request = { case: "requestTxn", value };
    } else return undefined;
    reader.leave(outer);
  }
  return { $typeName: "etcdserverpb.RequestOp", request };
}

/** Returns the encoded size of a `RequestOp`, including the tag and length of the request inside it. */
function opSize({ request }: RequestOp): number {
  return request.case === undefined ? 0 : lengthDelimitedSize(requestSize(request));
}

function requestSize(request: RequestOp["request"]): number {
  if (request.case === "requestPut") return putSize(request.value);
  if (request.case === "requestRange") return rangeSize(request.value);
  if (request.case === "requestTxn") return txnSize(request.value);
  return request.case === "requestDeleteRange" ? deleteRangeSize(request.value) : 0;
}

function writeOp(writer: WireWriter, tag: number, { request }: RequestOp): void {
  writer.byte(tag);
  if (request.case === undefined) {
    writer.varint(0);
    return;
  }
  const size = requestSize(request);
  writer.varint(lengthDelimitedSize(size));
  if (request.case === "requestPut") {
    writer.byte(OP_TAG.put);
    writer.varint(size);
    writePut(writer, request.value);
  } else if (request.case === "requestRange") {
    writer.byte(OP_TAG.range);
    writer.varint(size);
    writeRange(writer, request.value);
  } else if (request.case === "requestDeleteRange") {
    writer.byte(OP_TAG.deleteRange);
    writer.varint(size);
    writeDeleteRange(writer, request.value);
  } else {
    writer.byte(OP_TAG.txn);
    writer.varint(size);
    writeTxn(writer, request.value);
  }
}

function readDeleteRange(reader: WireReader): DeleteRangeRequest | undefined {
  const request: DeleteRangeRequest = {
    $typeName: "etcdserverpb.DeleteRangeRequest",
    key: EMPTY,
    rangeEnd: EMPTY,
    prevKv: false,
  };
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === DELETE_TAG.key) request.key = reader.bytes();
    else if (tag === DELETE_TAG.rangeEnd) request.rangeEnd = reader.bytes();
    else if (tag === DELETE_TAG.prevKv) request.prevKv = reader.bool();
    else return undefined;
  }
  return request;
}

function deleteRangeSize({ key, rangeEnd, prevKv }: DeleteRangeRequest): number {
  return bytesFieldSize(key) + bytesFieldSize(rangeEnd) + (prevKv ? 2 : 0);
}

function writeDeleteRange(writer: WireWriter, { key, rangeEnd, prevKv }: DeleteRangeRequest): void {
  writer.bytesField(DELETE_TAG.key, key);
  writer.bytesField(DELETE_TAG.rangeEnd, rangeEnd);
  writer.flagField(DELETE_TAG.prevKv, prevKv);
}

function readCompare(reader: WireReader): Compare | undefined {
  const compare: Compare = {
    $typeName: "etcdserverpb.Compare",
    result: 0,
    target: 0,
    key: EMPTY,
    targetUnion: { case: undefined },
    rangeEnd: EMPTY,
  };
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === COMPARE_TAG.key) compare.key = reader.bytes();
    else if (tag === COMPARE_TAG.rangeEnd) compare.rangeEnd = reader.bytes();
    else if (tag === COMPARE_TAG.value) compare.targetUnion = { case: "value", value: reader.bytes() };
    else if (tag === COMPARE_TAG.result || tag === COMPARE_TAG.target) {
      const value = reader.varint();
      if (value > MAX_ENUM) return undefined;
      if (tag === COMPARE_TAG.result) compare.result = value;
      else compare.target = value;
    } else {
      const name = numericTargetsByTag.get(tag);
      if (name === undefined) return undefined;
      compare.targetUnion = { case: name, value: BigInt.asIntN(64, reader.bigVarint()) };
    }
  }
  return compare;
}

const numericTargetsByTag = new Map<number, "version" | "createRevision" | "modRevision" | "lease">([
  [COMPARE_TAG.version, "version"],
  [COMPARE_TAG.createRevision, "createRevision"],
  [COMPARE_TAG.modRevision, "modRevision"],
  [COMPARE_TAG.lease, "lease"],
]);

function compareSize({ result, target, key, targetUnion, rangeEnd }: Compare): number {
  const enums = enumFieldSize(result) + enumFieldSize(target);
  const end = rangeEnd.length === 0 ? 0 : 1 + bytesFieldSize(rangeEnd);
  return enums + bytesFieldSize(key) + unionSize(targetUnion) + end;
}

/**
 * Returns the encoded size of the `targetUnion` oneof. Unlike other fields, a oneof field that is set is written even
 * if it is zero or empty.
 */
function unionSize(union: Compare["targetUnion"]): number {
  if (union.case === undefined) return 0;
  if (union.case === "value") return lengthDelimitedSize(union.value.length);
  return union.value === 0n ? 2 : numberFieldSize(union.value);
}

function writeCompare(writer: WireWriter, comparison: Compare): void {
  const { result, target, key, targetUnion, rangeEnd } = comparison;
  writer.byte(TAG.compare);
  writer.varint(compareSize(comparison));
  writer.enumField(COMPARE_TAG.result, result);
  writer.enumField(COMPARE_TAG.target, target);
  writer.bytesField(COMPARE_TAG.key, key);
  if (targetUnion.case === "value") {
    writer.byte(COMPARE_TAG.value);
    writer.bytes(targetUnion.value);
  } else if (targetUnion.case !== undefined) {
    writer.byte(COMPARE_TAG[targetUnion.case]);
    writer.bigVarint(targetUnion.value);
  }
  if (rangeEnd.length === 0) return;
  for (const byte of RANGE_END_TAG_BYTES) writer.byte(byte);
  writer.bytes(rangeEnd);
}

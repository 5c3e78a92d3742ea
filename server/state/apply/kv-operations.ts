import { create } from "@bufbuild/protobuf";
import { must } from "../../lib/base/assert.ts";
import { byteString } from "../../lib/base/byte-string.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { Pace } from "../../lib/base/pace.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type {
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  ResponseHeader,
} from "../../lib/proto/gen/rpc_pb.js";
import { RangeRequestSchema } from "../../lib/proto/gen/rpc_pb.js";
import { resolvedDeferred, type Deferred } from "../mvcc/deferred.ts";
import { TINY_BYTES } from "../../lib/memory/client-limits.ts";
import { fetchRecords, type Fetching, type RecordCache } from "../mvcc/fetching.ts";
import { keyRange } from "../mvcc/key-range.ts";
import { recordBytes, type KeyVersion } from "../mvcc/key-version.ts";
import { planRange, type RangeView } from "../mvcc/range-plan.ts";
import { decodeRecord } from "../mvcc/record-codec.ts";
import { revisionHeader } from "../mvcc/response-header.ts";
import type { WriteTxn } from "../mvcc/write-txn.ts";
import type { Lessor } from "../lease/lessor.ts";
import { DeleteWireResponse } from "./delete-wire-response.ts";

/** The state that key operations need in addition to the transaction. */
export interface KvContext {
  readonly lessor: Lessor;
  readonly records: RecordCache;
}

/** Validates a put within a txn, before anything is written. */
export function checkPut(view: RangeView, context: KvContext, request: PutRequest): void {
  if (view.compatibility.txnPutReportsMissing === "key") checkKeyExists(view, request);
  checkSinglePut(view, context, request);
}

/**
 * Validates a standalone put. etcd checks the lease first in this case, so lease-not-found is returned if both the
 * lease and the key are missing.
 */
export function checkSinglePut(view: RangeView, context: KvContext, request: PutRequest): void {
  checkLease(context, request);
  checkKeyExists(view, request);
}

function checkKeyExists(view: RangeView, { ignoreValue, ignoreLease, key }: PutRequest): void {
  if ((ignoreValue || ignoreLease) && !liveVersion(view, key)) throw new DomainError("key-not-found");
}

function checkLease({ lessor }: KvContext, { lease }: PutRequest): void {
  if (lease !== 0n && !lessor.lookup(lease)) throw new DomainError("lease-not-found");
}

/** Executes a put that has passed `checkPut`. */
export function put(
  txn: WriteTxn,
  { lessor, records }: KvContext,
  { key, lease, prevKv, ignoreLease }: PutRequest,
  value: Uint8Array,
): Deferred<PutResponse> {
  const previous = prevKv ? liveVersion(txn, key) : undefined;
  txn.put(key, value, ignoreLease ? lessor.leaseOf(byteString(key)) : lease);
  const header = revisionHeader(txn.currentRevision);
  if (!previous) return resolvedDeferred(putResponse(header));
  return { make: () => putResponseWithPrevious(header, records, previous) };
}

function* putResponseWithPrevious(
  header: ResponseHeader,
  records: RecordCache,
  previous: KeyVersion,
): Fetching<PutResponse> {
  // The record is copied when the response is encoded.
  if (previous.rowBytes > TINY_BYTES) yield 2 * previous.rowBytes;
  const [record] = yield* fetchRecords(records, [previous]);
  return { ...putResponse(header), prevKv: decodeRecord(must(record)) };
}

/** Deletes the keys in a range. It is not an error if there are none. */
export function* deleteRange(
  txn: WriteTxn,
  { records }: KvContext,
  request: DeleteRangeRequest,
  pace: Pace,
): Slices<Deferred<DeleteRangeResponse>> {
  const changesBefore = txn.changeCount;
  const viewBefore = request.prevKv ? txn.viewForResponse() : undefined;
  yield* txn.deleteRange(keyRange(request.key, request.rangeEnd), pace);
  const header = revisionHeader(txn.currentRevision);
  const deleted = txn.changeCount - changesBefore;
  if (!viewBefore || deleted === 0) return resolvedDeferred(deletionResponse(header, BigInt(deleted)));
  return { make: () => deletionResponseWithPrevious(header, records, viewBefore, request) };
}

function* deletionResponseWithPrevious(
  header: ResponseHeader,
  records: RecordCache,
  viewBefore: RangeView,
  { key, rangeEnd }: DeleteRangeRequest,
): Fetching<DeleteRangeResponse> {
  const { neededVersions } = yield* planRange(viewBefore, create(RangeRequestSchema, { key, rangeEnd }));
  const bytes = recordBytes(neededVersions);
  if (bytes > TINY_BYTES) yield bytes;
  return new DeleteWireResponse(header, yield* fetchRecords(records, neededVersions));
}

/** Returns the current version of a key, or undefined if the key does not exist. */
export function liveVersion({ index }: Pick<RangeView, "index">, key: Uint8Array): KeyVersion | undefined {
  const history = index.get(byteString(key));
  return history?.isAlive ? history.newest() : undefined;
}

/** Builds a Put response without a previous key-value pair. */
export function putResponse(header: ResponseHeader): PutResponse {
  return { $typeName: "etcdserverpb.PutResponse", header };
}

/** Builds a DeleteRange response with the number of deleted keys, but without their previous values. */
export function deletionResponse(header: ResponseHeader, deleted: bigint): DeleteRangeResponse {
  return { $typeName: "etcdserverpb.DeleteRangeResponse", header, deleted, prevKvs: [] };
}

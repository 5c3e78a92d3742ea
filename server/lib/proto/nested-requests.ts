import { create, fromBinary } from "@bufbuild/protobuf";
import type { Slices } from "../base/slices.ts";
import {
  InternalRaftRequestSchema,
  RequestSchema,
  type InternalRaftRequest,
  type Request,
} from "./gen/raft_internal_pb.js";
import { TxnRequestSchema, type TxnRequest } from "./gen/rpc_pb.js";
import { decodeRequest } from "./decode-request.ts";
import { tryFastDecodeEntry } from "./entry-codec.ts";
import { cacheEncodedTxn } from "./wire-cache.ts";
import { tryFastDecode } from "./try-fast-decode.ts";
import { escapeInvalidStrings } from "./escape-invalid-strings.ts";
import { encodeTxnInSlices, ITEMS_PER_SLICE, readTxn, readTxnInSlices } from "./txn-codec.ts";
import { WireError } from "./wire-error.ts";
import { WireReader } from "./wire.ts";

/**
 * The protobuf recursion limit for a log entry, which wraps the transaction in another message. It is higher than
 * the limit of `decodeRequest`, because every member must be able to decode any request that was accepted.
 */
const MAX_ENTRY_DEPTH = 1000;

/** Decodes a transaction from a client. */
export function decodeTxn(bytes: Uint8Array): TxnRequest {
  return tryFastDecode(bytes, readTxn) ?? decodeRequest(TxnRequestSchema, bytes);
}

/**
 * Decodes a transaction in time slices, yielding between them so that other work can run. Unusual input falls back to
 * the generated codec, which does not yield. A transaction with many operations is also encoded for its log entry here,
 * because a proposal cannot yield.
 */
export function* decodeTxnInSlices(bytes: Uint8Array): Slices<TxnRequest> {
  const progress = { items: 0 };
  let fastResult: TxnRequest | undefined;
  try {
    fastResult = yield* readTxnInSlices(new WireReader(bytes), progress);
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
  }
  if (!fastResult) return decodeRequest(TxnRequestSchema, bytes);
  // No encoding of a transaction is shorter than this codec's.
  if (progress.items >= ITEMS_PER_SLICE)
    cacheEncodedTxn(fastResult, yield* encodeTxnInSlices(fastResult, bytes.length));
  return fastResult;
}

/**
 * Decodes the request in a log entry.
 *
 * An etcd 3.5 leader writes some entries as v2 API requests without the InternalRaftRequest wrapper: the cluster's
 * initial version and the member names. Such an entry is recognized because its string field does not parse as a
 * message.
 *
 * etcd 3.6 accepts and applies names that are not valid UTF-8, so this member must apply them too.
 */
export function decodeEntryRequest(data: Uint8Array): InternalRaftRequest {
  const fastResult = tryFastDecodeEntry(data);
  if (fastResult) return fastResult;
  try {
    return fromBinary(InternalRaftRequestSchema, data, { recursionLimit: MAX_ENTRY_DEPTH });
  } catch {
    const v2 = decodeV2Request(data);
    if (v2 !== undefined) return create(InternalRaftRequestSchema, { v2 });
    const escaped = escapeInvalidStrings(InternalRaftRequestSchema, data);
    return fromBinary(InternalRaftRequestSchema, escaped, { recursionLimit: MAX_ENTRY_DEPTH });
  }
}

function decodeV2Request(data: Uint8Array): Request | undefined {
  try {
    const request = fromBinary(RequestSchema, data);
    return request.Method === "" ? undefined : request;
  } catch {
    return undefined;
  }
}

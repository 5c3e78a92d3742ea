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
import { cacheWireBytes } from "./wire-cache.ts";
import { tryFastDecode } from "./try-fast-decode.ts";
import { escapeInvalidStrings } from "./escape-invalid-strings.ts";
import { readTxn, readTxnInSlices } from "./txn-codec.ts";
import { WireError } from "./wire-error.ts";
import { WireReader } from "./wire.ts";

/** Messages within messages in a client's txn: two a level, and etcd's limit of operations lets 128 levels through. */
const MAX_TXN_DEPTH = 300;
/** The same in the log, where a txn has a message around it: what was let in has to be read again, on every member. */
const MAX_ENTRY_DEPTH = 1000;

/** A txn as a client sent it. */
export function decodeTxn(bytes: Uint8Array): TxnRequest {
  return finishTxnDecode(bytes, tryFastDecode(bytes, readTxn));
}

/** The same with pauses. What is out of the ordinary is read without any. */
export function* decodeTxnInSlices(bytes: Uint8Array): Slices<TxnRequest> {
  let fastResult: TxnRequest | undefined;
  try {
    fastResult = yield* readTxnInSlices(new WireReader(bytes));
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
  }
  return finishTxnDecode(bytes, fastResult);
}

function finishTxnDecode(bytes: Uint8Array, fastResult: TxnRequest | undefined): TxnRequest {
  if (!fastResult) return decodeRequest(TxnRequestSchema, bytes, { recursionLimit: MAX_TXN_DEPTH });
  cacheWireBytes(fastResult, bytes);
  return fastResult;
}

/**
 * The request in an entry of the log. Where etcd 3.5 leads, some entries are a request of the 2.x API with nothing around it:
 * the cluster's first version, and members' names. It is told by its text, which is no message. etcd 3.6 lets names in that are
 * not UTF-8, and applies them: so must we.
 */
export function decodeEntryRequest(data: Uint8Array): InternalRaftRequest {
  const fastResult = tryFastDecodeEntry(data);
  if (fastResult) return fastResult;
  try {
    return fromBinary(InternalRaftRequestSchema, data, { recursionLimit: MAX_ENTRY_DEPTH });
  } catch {
    const v2 = decodeBareRequest(data);
    if (v2 !== undefined) return create(InternalRaftRequestSchema, { v2 });
    const readable = escapeInvalidStrings(InternalRaftRequestSchema, data);
    return fromBinary(InternalRaftRequestSchema, readable, { recursionLimit: MAX_ENTRY_DEPTH });
  }
}

function decodeBareRequest(data: Uint8Array): Request | undefined {
  try {
    const request = fromBinary(RequestSchema, data);
    return request.Method === "" ? undefined : request;
  } catch {
    return undefined;
  }
}

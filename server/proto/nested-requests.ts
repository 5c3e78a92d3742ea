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
import { decodeHotEntry } from "./entry-codec.ts";
import { rememberWire } from "./other-form.ts";
import { plainly } from "./plainly.ts";
import { withReadableTexts } from "./readable-texts.ts";
import { readTxn, readTxnInSlices } from "./txn-codec.ts";
import { WireError } from "./wire-error.ts";
import { WireReader } from "./wire.ts";

/** Messages within messages in a client's txn: two a level, and etcd's limit of operations lets 128 levels through. */
const TXN_DEPTH = 300;
/** The same in the log, where a txn has a message around it: what was let in has to be read again, on every member. */
const ENTRY_DEPTH = 1000;

/** A txn as a client sent it. */
export function decodeTxn(bytes: Uint8Array): TxnRequest {
  return txnOf(bytes, plainly(bytes, readTxn));
}

/** The same with pauses. What is out of the ordinary is read without any. */
export function* decodeTxnInSlices(bytes: Uint8Array): Slices<TxnRequest> {
  let plain: TxnRequest | undefined;
  try {
    plain = yield* readTxnInSlices(new WireReader(bytes));
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
  }
  return txnOf(bytes, plain);
}

function txnOf(bytes: Uint8Array, plain: TxnRequest | undefined): TxnRequest {
  if (!plain) return decodeRequest(TxnRequestSchema, bytes, { recursionLimit: TXN_DEPTH });
  rememberWire(plain, bytes);
  return plain;
}

/**
 * The request in an entry of the log. Where etcd 3.5 leads, some entries are a request of the 2.x API with nothing around it:
 * the cluster's first version, and members' names. It is told by its text, which is no message. etcd 3.6 lets names in that are
 * not UTF-8, and applies them: so must we.
 */
export function decodeEntryRequest(data: Uint8Array): InternalRaftRequest {
  const hot = decodeHotEntry(data);
  if (hot) return hot;
  try {
    return fromBinary(InternalRaftRequestSchema, data, { recursionLimit: ENTRY_DEPTH });
  } catch {
    const v2 = decodeBareRequest(data);
    if (v2 !== undefined) return create(InternalRaftRequestSchema, { v2 });
    const readable = withReadableTexts(InternalRaftRequestSchema, data);
    return fromBinary(InternalRaftRequestSchema, readable, { recursionLimit: ENTRY_DEPTH });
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

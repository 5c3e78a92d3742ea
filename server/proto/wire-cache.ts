import type { InternalRaftRequest } from "./gen/raft_internal_pb.js";
import type { TxnRequest } from "./gen/rpc_pb.js";

/*
 * A transaction of tens of thousands of operations takes tens of milliseconds to be read or written. It comes as bytes, becomes an
 * entry's bytes and is read again to be applied: whoever has both forms at hand says so here. Each is for one use: the log holds on to
 * an entry's bytes for long, and must not hold the other form with them.
 */

/** Smaller ones are read and written faster than they are looked up. */
const MIN_CACHED_BYTES = 16 * 1024;

const wireBytesByTxn = new WeakMap<TxnRequest, Uint8Array>();
const requestsByEntry = new WeakMap<Uint8Array, InternalRaftRequest>();

/** Notes the bytes that a transaction was read from; there is nothing in them that the writer would leave out. */
export function cacheWireBytes(txn: TxnRequest, wire: Uint8Array): void {
  if (wire.length >= MIN_CACHED_BYTES) wireBytesByTxn.set(txn, wire);
}

/** The bytes of a transaction as its sender wrote them. */
export function cachedWireBytes(txn: TxnRequest): Uint8Array | undefined {
  return wireBytesByTxn.get(txn);
}

/** Notes what an entry's bytes were made of. */
export function cacheDecodedRequest(data: Uint8Array, request: InternalRaftRequest): void {
  if (data.length >= MIN_CACHED_BYTES) requestsByEntry.set(data, request);
}

/** Hands out what these very bytes were made of, if it was here and is large, and forgets it. */
export function takeCachedRequest(data: Uint8Array): InternalRaftRequest | undefined {
  if (data.length < MIN_CACHED_BYTES) return undefined;
  const request = requestsByEntry.get(data);
  requestsByEntry.delete(data);
  return request;
}

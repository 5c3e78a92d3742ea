import type { InternalRaftRequest } from "./gen/raft_internal_pb.js";
import type { TxnRequest } from "./gen/rpc_pb.js";

/*
 * Caches the encoded and decoded forms of large transactions. A transaction is decoded on arrival, encoded into a log
 * entry, and decoded again to be applied. With tens of thousands of operations, each step takes tens of milliseconds.
 * Code that has both forms stores them here to avoid that work.
 *
 * Each cached value is meant to be used once. The log keeps an entry's bytes for a long time, and must not keep the
 * decoded request in memory with them.
 */

/** Smaller messages are faster to encode and decode than to look up. */
const MIN_CACHED_BYTES = 16 * 1024;

const encodingsByTxn = new WeakMap<TxnRequest, Uint8Array>();
const requestsByEntry = new WeakMap<Uint8Array, InternalRaftRequest>();

/** Caches the result of `encodeTxnInSlices`. It goes into the log, so it must never be the bytes that a client sent. */
export function cacheEncodedTxn(txn: TxnRequest, encoded: Uint8Array): void {
  encodingsByTxn.set(txn, encoded);
}

/** Removes and returns the encoding that was cached for a transaction. */
export function takeEncodedTxn(txn: TxnRequest): Uint8Array | undefined {
  const encoded = encodingsByTxn.get(txn);
  encodingsByTxn.delete(txn);
  return encoded;
}

/** Caches the request that an entry's bytes were encoded from. */
export function cacheDecodedRequest(data: Uint8Array, getRequest: () => InternalRaftRequest): void {
  if (data.length >= MIN_CACHED_BYTES) requestsByEntry.set(data, getRequest());
}

/**
 * Removes and returns the request that was cached for `data`, which is matched by identity. Only large entries that
 * were encoded in this process have a cached request.
 */
export function takeCachedRequest(data: Uint8Array): InternalRaftRequest | undefined {
  if (data.length < MIN_CACHED_BYTES) return undefined;
  const request = requestsByEntry.get(data);
  requestsByEntry.delete(data);
  return request;
}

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

const wireBytesByTxn = new WeakMap<TxnRequest, Uint8Array>();
const requestsByEntry = new WeakMap<Uint8Array, InternalRaftRequest>();

/** Caches the bytes that a transaction was decoded from. They must contain nothing that the encoder would omit. */
export function cacheWireBytes(txn: TxnRequest, wire: Uint8Array): void {
  if (wire.length >= MIN_CACHED_BYTES) wireBytesByTxn.set(txn, wire);
}

/** Returns a transaction's bytes as its sender encoded them, if they are cached. */
export function cachedWireBytes(txn: TxnRequest): Uint8Array | undefined {
  return wireBytesByTxn.get(txn);
}

/** Caches the request that an entry's bytes were encoded from. */
export function cacheDecodedRequest(data: Uint8Array, request: InternalRaftRequest): void {
  if (data.length >= MIN_CACHED_BYTES) requestsByEntry.set(data, request);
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

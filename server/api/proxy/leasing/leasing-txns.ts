import { create } from "@bufbuild/protobuf";
import { equalBytes } from "../../../lib/base/bytes.ts";
import type { KeyValue } from "../../../lib/proto/gen/kv_pb.js";
import {
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  CompareSchema,
  TxnRequestSchema,
  type Compare,
  type RequestOp,
  type TxnRequest,
} from "../../../lib/proto/gen/rpc_pb.js";
import { NO_END, type KeyInterval } from "../keys/key-namespace.ts";

/**
 * The value of a revoke request, as in etcd's leasing package. A leasing key records which proxy owns a key and may
 * cache it. A writer puts this value into the leasing key to request that the owner release the key.
 */
const REVOKE = new TextEncoder().encode("REVOKE");

/** Checks whether a leasing key holds a revoke request. */
export function isRevokeRequested({ value }: Pick<KeyValue, "value">): boolean {
  return equalBytes(value, REVOKE);
}

/**
 * Builds a compare that holds if the key was created at this revision. With revision 0, it holds if the key does not
 * exist.
 */
export function compareCreateRevision(key: Uint8Array, createRevision: bigint): Compare {
  const targetUnion = { case: "createRevision" as const, value: createRevision };
  return create(CompareSchema, { key, target: Target.CREATE, result: Result.EQUAL, targetUnion });
}

/**
 * Builds a compare that holds if no key in the interval has a lease. Every leasing key has a lease, so a key without a
 * lease is unrelated and does not indicate ownership.
 */
export function compareNoLease({ key, rangeEnd }: KeyInterval): Compare {
  const targetUnion = { case: "lease" as const, value: 0n };
  return create(CompareSchema, { key, rangeEnd, target: Target.LEASE, result: Result.EQUAL, targetUnion });
}

/**
 * Builds a transaction that reads a key and acquires it if it has no owner. A key with a lease is never acquired,
 * because the lease's expiry would delete the key without a revoke request. If the acquisition fails, the transaction
 * also reads the leasing key.
 */
export function acquireTxn(key: Uint8Array, leasingKey: Uint8Array, lease: bigint): TxnRequest {
  const read = { request: { case: "requestRange" as const, value: { key } } };
  const putLeasingKey = { request: { case: "requestPut" as const, value: { key: leasingKey, lease } } };
  const readLeasingKey = { request: { case: "requestRange" as const, value: { key: leasingKey } } };
  const compare = [compareCreateRevision(leasingKey, 0n), compareNoLease({ key, rangeEnd: NO_END })];
  return create(TxnRequestSchema, { compare, success: [read, putLeasingKey], failure: [read, readLeasingKey] });
}

/**
 * Builds a transaction that requests that the owner release a key. The leasing key stays attached to the owner's lease.
 */
export function requestRevokeTxn({ key, createRevision }: KeyValue): TxnRequest {
  const putRevoke = { case: "requestPut" as const, value: { key, value: REVOKE, ignoreLease: true } };
  return create(TxnRequestSchema, {
    compare: [compareCreateRevision(key, createRevision)],
    success: [{ request: putRevoke }],
  });
}

/** Builds a transaction that deletes a leasing key if it was created at `createRevision`. */
export function releaseTxn(leasingKey: Uint8Array, createRevision: bigint): TxnRequest {
  const remove = { case: "requestDeleteRange" as const, value: { key: leasingKey } };
  return create(TxnRequestSchema, {
    compare: [compareCreateRevision(leasingKey, createRevision)],
    success: [{ request: remove }],
  });
}

/**
 * Builds a transaction that runs the operations if the guards hold, and otherwise reads all leasing keys in the
 * intervals.
 */
export function guardedTxn(
  guards: readonly Compare[],
  operations: readonly RequestOp[],
  intervals: readonly KeyInterval[],
): TxnRequest {
  const reads = intervals.map(({ key, rangeEnd }) => ({
    request: { case: "requestRange" as const, value: { key, rangeEnd } },
  }));
  return create(TxnRequestSchema, { compare: [...guards], success: [...operations], failure: reads });
}

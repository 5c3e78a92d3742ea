import { create } from "@bufbuild/protobuf";
import { byteString } from "../../../lib/base/byte-string.ts";
import { compareHolds, type ComparedKey } from "../../../lib/proto/compare-holds.ts";
import type { KeyValue } from "../../../lib/proto/gen/kv_pb.js";
import {
  ResponseHeaderSchema,
  TxnResponseSchema,
  type RequestOp,
  type ResponseHeader,
  type TxnRequest,
  type TxnResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import { changedKeys } from "../keys/changed-keys.ts";
import type { OwnedKey } from "./owned-key.ts";
import { hasValidSort, isSingleKeyRead, singleKeyResponse } from "./owned-range.ts";

/**
 * etcd's default for --max-txn-ops. A transaction with more compares, or with more operations in a branch, is sent to
 * the cluster, which enforces its actual limit.
 */
const MAX_TXN_OPS = 128;

/**
 * Returns the cached state of a key that this proxy owns under etcd's leasing protocol. Returns undefined if the proxy
 * does not own the key or its current state is uncertain, so that it must be read from the cluster.
 */
export type OwnedKeyLookup = (key: Uint8Array) => OwnedKey | undefined;

/**
 * Evaluates a transaction locally and returns the response that the cluster would return. Returns undefined if the
 * transaction must go to the cluster.
 *
 * The chosen branch must contain only reads of single keys. The proxy must own those keys, and the keys of the compares
 * that decide the outcome. All keys are read synchronously, so the response is a consistent snapshot.
 */
export function evaluateTxnLocally(
  request: TxnRequest,
  lookUpOwned: OwnedKeyLookup,
  header: ResponseHeader | undefined,
): TxnResponse | undefined {
  if (!header || !isSimpleTxn(request)) return undefined;
  const succeeded = evaluateCompares(request, lookUpOwned);
  if (succeeded === undefined) return undefined;
  const branch = succeeded ? request.success : request.failure;
  // A transaction that reads no keys is a request for the cluster's current revision.
  if (request.compare.length + branch.length === 0) return undefined;
  const innerHeader = create(ResponseHeaderSchema, { revision: header.revision });
  const responses = branch.map(({ request: { case: kind, value } }) => {
    const owned = kind === "requestRange" && isSingleKeyRead(value) ? lookUpOwned(value.key) : undefined;
    return owned && kind === "requestRange" ? singleKeyResponse(value, owned.kv, innerHeader) : undefined;
  });
  if (!responses.every((response) => response !== undefined)) return undefined;
  const responseOps = responses.map((value) => ({ response: { case: "responseRange" as const, value } }));
  return create(TxnResponseSchema, { header, succeeded, responses: responseOps });
}

/**
 * Returns whether all compares hold, or undefined if that cannot be decided locally. The first failing compare decides,
 * regardless of the later ones.
 */
function evaluateCompares({ compare: compares }: TxnRequest, lookUpOwned: OwnedKeyLookup): boolean | undefined {
  for (const compare of compares) {
    const owned = compare.rangeEnd.length === 0 ? lookUpOwned(compare.key) : undefined;
    if (!owned) return undefined;
    if (!compareHolds(compare, owned.kv && comparedKey(owned.kv))) return false;
  }
  return true;
}

function comparedKey({ version, createRevision, modRevision, lease, value }: KeyValue): ComparedKey {
  return { version, createRevision, modRevision, lease: () => lease, value: () => value };
}

/**
 * Checks that the compares and both branches contain nothing that the cluster might reject. A transaction that fails
 * this check is sent to the cluster.
 */
function isSimpleTxn({ compare, success, failure }: TxnRequest): boolean {
  const isWithinOpLimit = Math.max(compare.length, success.length, failure.length) <= MAX_TXN_OPS;
  return (
    isWithinOpLimit && compare.every(({ key }) => key.length > 0) && isSimpleBranch(success) && isSimpleBranch(failure)
  );
}

function isSimpleBranch(operations: readonly RequestOp[]): boolean {
  const changed = changedKeys(operations);
  const hasUniqueKeys = new Set(changed.map(({ key }) => byteString(key))).size === changed.length;
  return hasUniqueKeys && operations.every(isSimpleOperation);
}

function isSimpleOperation({ request }: RequestOp): boolean {
  switch (request.case) {
    case "requestRange":
      return request.value.key.length > 0 && hasValidSort(request.value);
    case "requestPut":
      return request.value.key.length > 0 && !request.value.ignoreValue && !request.value.ignoreLease;
    case "requestDeleteRange":
      return request.value.key.length > 0 && request.value.rangeEnd.length === 0;
    case "requestTxn":
    case undefined:
      return false;
  }
}

import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Slices } from "../../../lib/base/slices.ts";
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from "../../../lib/proto/gen/rpc_pb.js";
import { checkOverlaps } from "./txn-overlaps.ts";

/**
 * Validates a Range request. The checks in this file need no state, and run before a request is read or proposed. They
 * reject the same requests as etcd's (api/v3rpc/key.go).
 */
export function checkRange(request: RangeRequest): void {
  if (request.key.length === 0) throw new DomainError("empty-key");
  if (SortOrder[request.sortOrder] === undefined || SortTarget[request.sortTarget] === undefined) {
    throw new DomainError("invalid-sort-option");
  }
}

export function checkPut(request: PutRequest): void {
  if (request.key.length === 0) throw new DomainError("empty-key");
  if (request.ignoreValue && request.value.length > 0) throw new DomainError("value-provided");
  if (request.ignoreLease && request.lease !== 0n) throw new DomainError("lease-provided");
}

export function checkDeleteRange(request: DeleteRangeRequest): void {
  if (request.key.length === 0) throw new DomainError("empty-key");
}

/**
 * Validates a Txn request, and yields between time slices if it has many operations. The compare, success and failure
 * lists may each have `maxOps` entries. For a nested txn, that limit is reduced by the length of its parent's longest
 * list.
 */
export function* checkTxn(request: TxnRequest, maxOps: number): Slices<void> {
  checkTxnShape(request, maxOps);
  // The branches are checked separately. They may write the same keys, because only one of them runs.
  yield* checkOverlaps(request.success);
  yield* checkOverlaps(request.failure);
}

/** Runs the checks of `checkTxn` that need no time slices. */
export function checkTxnShape({ compare, success, failure }: TxnRequest, maxOps: number): void {
  const longest = Math.max(compare.length, success.length, failure.length);
  if (longest > maxOps) throw new DomainError("too-many-ops");
  for (const { key } of compare) if (key.length === 0) throw new DomainError("empty-key");
  for (const operation of success) checkOperation(operation, maxOps - longest);
  for (const operation of failure) checkOperation(operation, maxOps - longest);
}

function checkOperation({ request }: RequestOp, maxOps: number): void {
  switch (request.case) {
    case "requestRange":
      checkRange(request.value);
      return;
    case "requestPut":
      checkPut(request.value);
      return;
    case "requestDeleteRange":
      checkDeleteRange(request.value);
      return;
    case "requestTxn":
      checkTxnShape(request.value, maxOps);
      return;
    case undefined:
      // etcd returns this error for an operation that has no request.
      throw new DomainError("key-not-found");
  }
}

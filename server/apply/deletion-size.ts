import { DomainError } from "../base/domain-error.ts";
import { keyUnits, Pace } from "../base/pace.ts";
import type { Slices } from "../base/slices.ts";
import { deletionBytes } from "../memory/limits.ts";
import { keyRange, type KeyRange } from "../mvcc/key-range.ts";
import type { TreeIndex } from "../mvcc/tree-index.ts";
import type { DeleteRangeRequest, RequestOp, TxnRequest } from "../proto/gen/rpc_pb.js";
import type { StateMachine } from "./state-machine.ts";

const SLICE_KEYS = 5000;

/** Checks whether a request deletes a key range, and so may delete more keys than it names. */
export function deletesRange(request: DeleteRangeRequest | TxnRequest): boolean {
  if ("rangeEnd" in request) return request.rangeEnd.length > 0;
  return request.success.some(opDeletesRange) || request.failure.some(opDeletesRange);
}

/**
 * Throws deletion-too-large if a request's deletions need more memory than this member has free. Deleting a single key
 * is always allowed. Call this before proposing, because a committed entry cannot be rejected. An entry that exhausts
 * the memory would be replayed at every start.
 */
export function* checkDeletionSize(
  { mvcc, indexMemory }: StateMachine,
  request: DeleteRangeRequest | TxnRequest,
): Slices<void> {
  const size = yield* measureDeletion(mvcc.index, request, new Pace());
  // Ranges may overlap, but no key is deleted twice.
  const keys = Math.min(size.keys, mvcc.keyCount);
  if (keys === 0) return;
  const maxKeys = Math.floor((indexMemory.deletionBudgetBytes * size.keys) / size.bytes);
  if (keys <= Math.max(1, maxKeys)) return;
  const detail =
    `the request would delete ${keys} keys, and the member has memory to delete ${maxKeys} at once; ` +
    "delete smaller ranges and compact, or raise the member's memory limit";
  throw new DomainError("deletion-too-large", { detail });
}

interface DeletionSize {
  keys: number;
  bytes: number;
}

function opDeletesRange({ request }: RequestOp): boolean {
  return (request.case === "requestDeleteRange" || request.case === "requestTxn") && deletesRange(request.value);
}

function* measureDeletion(
  index: TreeIndex,
  request: DeleteRangeRequest | TxnRequest,
  pace: Pace,
): Slices<DeletionSize> {
  if ("rangeEnd" in request) return yield* rangeSize(index, keyRange(request.key, request.rangeEnd), pace);
  const success = yield* branchSize(index, request.success, pace);
  const failure = yield* branchSize(index, request.failure, pace);
  return success.bytes > failure.bytes ? success : failure;
}

function* branchSize(index: TreeIndex, ops: readonly RequestOp[], pace: Pace): Slices<DeletionSize> {
  const size: DeletionSize = { keys: 0, bytes: 0 };
  for (const { request } of ops) {
    if (pace.shouldYield()) yield;
    if (request.case !== "requestDeleteRange" && request.case !== "requestTxn") continue;
    const { keys, bytes } = yield* measureDeletion(index, request.value, pace);
    size.keys += keys;
    size.bytes += bytes;
  }
  return size;
}

function* rangeSize(index: TreeIndex, range: KeyRange, pace: Pace): Slices<DeletionSize> {
  const size: DeletionSize = { keys: 0, bytes: 0 };
  for (let remaining: KeyRange | undefined = range; remaining;) {
    let workUnits = 0;
    remaining = index.scan(remaining, SLICE_KEYS, ({ isAlive, keyLength }) => {
      workUnits += keyUnits(keyLength);
      if (!isAlive) return;
      size.keys++;
      size.bytes += deletionBytes(1, keyLength);
    });
    if (pace.shouldYield(workUnits)) yield;
  }
  return size;
}

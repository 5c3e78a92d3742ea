import { Pace } from "../base/pace.ts";
import type { Slices } from "../base/slices.ts";
import { TINY_BYTES } from "../memory/client-limits.ts";
import { keyRange, type KeyRange } from "../mvcc/key-range.ts";
import { rangeLimit, VERSION_BYTES } from "../mvcc/range-plan.ts";
import type { TreeIndex } from "../mvcc/tree-index.ts";
import { SLICE_KEYS } from "../mvcc/version-collector.ts";
import {
  RangeRequest_SortTarget as SortTarget,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from "../proto/gen/rpc_pb.js";

/** Checks whether a transaction reads a key range, and so may return more keys than it names. */
export function readsRange({ success, failure }: TxnRequest): boolean {
  return success.some(opReadsRange) || failure.some(opReadsRange);
}

function opReadsRange({ request }: RequestOp): boolean {
  if (request.case === "requestTxn") return readsRange(request.value);
  return request.case === "requestRange" && request.value.rangeEnd.length > 0;
}

/**
 * Estimates the memory of the plans that a transaction's ranges keep from its application until its response is built.
 * Applying never waits, so the caller reserves that memory before it proposes.
 */
export function* txnPlanBytes(index: TreeIndex, { success, failure }: TxnRequest, pace = new Pace()): Slices<number> {
  return Math.max(yield* branchBytes(index, success, pace), yield* branchBytes(index, failure, pace));
}

function* branchBytes(index: TreeIndex, ops: readonly RequestOp[], pace: Pace): Slices<number> {
  let bytes = 0;
  for (const { request } of ops) {
    if (pace.shouldYield()) yield;
    if (request.case === "requestTxn") bytes += yield* txnPlanBytes(index, request.value, pace);
    else if (request.case === "requestRange") bytes += VERSION_BYTES * (yield* countKeys(index, request.value, pace));
  }
  return bytes;
}

function* countKeys(index: TreeIndex, request: RangeRequest, pace: Pace): Slices<number> {
  if (request.countOnly) return 0;
  if (request.rangeEnd.length === 0) return 1;
  const maxKeys = request.sortTarget === SortTarget.VALUE ? Infinity : rangeLimit(request);
  // Every lock reads the first key of its prefix, which may hold many deleted keys.
  if (maxKeys * VERSION_BYTES <= TINY_BYTES) return maxKeys;
  let keys = 0;
  for (let rest: KeyRange | undefined = keyRange(request.key, request.rangeEnd); rest;) {
    let visited = 0;
    rest = index.scan(rest, SLICE_KEYS, ({ isAlive }) => {
      visited++;
      // A deleted key may have existed at an earlier revision.
      if (isAlive || request.revision > 0n) keys++;
    });
    if (keys >= maxKeys) return maxKeys;
    if (pace.shouldYield(visited)) yield;
  }
  return keys;
}

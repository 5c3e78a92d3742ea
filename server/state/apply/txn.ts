import { must } from "../../lib/base/assert.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { Pace } from "../../lib/base/pace.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { RangeRequest, RequestOp, ResponseOp, TxnRequest, TxnResponse } from "../../lib/proto/gen/rpc_pb.js";
import { mapDeferred, resolvedDeferred, type Deferred } from "../mvcc/deferred.ts";
import type { Fetching } from "../mvcc/fetching.ts";
import { isIndexOnly, readKeysOnly } from "../mvcc/keys-only-range.ts";
import { buildRangeResponse } from "../mvcc/range-wire-response.ts";
import { planRange, type RangeView } from "../mvcc/range-plan.ts";
import { revisionHeader } from "../mvcc/response-header.ts";
import type { WriteTxn } from "../mvcc/write-txn.ts";
import { allComparesHold, type CompareSource } from "./compare.ts";
import { responseOp, type TxnResponseCache } from "./txn-response-cache.ts";
import type { RangeAllowance } from "./range-allowance.ts";
import { TxnWireResponse } from "./txn-wire-response.ts";
import type { KeptValues } from "./kept-values.ts";
import { checkPut, deleteRange, put, type KvContext } from "./kv-operations.ts";
import { resolveAll } from "../mvcc/resolve-all.ts";

/** The branch that a txn takes, and the paths of the txns nested in that branch, keyed by their position in it. */
export interface TxnPath {
  readonly isSuccess: boolean;
  readonly nested: ReadonlyMap<number, TxnPath>;
}

/** The context in which the operations of a branch are executed. */
export interface TxnContext extends KvContext {
  readonly pace: Pace;
  readonly responseCache: TxnResponseCache;
  /** Whether ranges are skipped, because no request is waiting for the response. */
  readonly skipsRanges: boolean;
  readonly allowance: RangeAllowance;
  readonly keptValues: KeptValues;
}

const NOTHING_NESTED: ReadonlyMap<number, TxnPath> = new Map();

/** Chooses the branches of a txn and of all its nested txns, before anything is written. */
export function* choosePath(source: CompareSource, txn: TxnRequest): Fetching<TxnPath> {
  const isSuccess = yield* allComparesHold(source, txn.compare);
  const operations = branch(txn, isSuccess);
  if (!operations.some(({ request }) => request.case === "requestTxn")) return { isSuccess, nested: NOTHING_NESTED };
  const nested = new Map<number, TxnPath>();
  for (const [index, { request }] of operations.entries()) {
    if (request.case === "requestTxn") nested.set(index, yield* choosePath(source, request.value));
    if (source.pace.shouldYield()) yield;
  }
  return { isSuccess, nested };
}

/** Rejects a txn if any operation on its chosen path is invalid, because a txn is atomic. */
export function* checkTxn(
  view: RangeView,
  context: KvContext & { readonly pace: Pace },
  txn: TxnRequest,
  path: TxnPath,
): Slices<void> {
  for (const [index, { request }] of branch(txn, path.isSuccess).entries()) {
    if (request.case === "requestRange") checkRange(view, request.value);
    else if (request.case === "requestPut") checkPut(view, context, request.value);
    else if (request.case === "requestTxn") yield* checkTxn(view, context, request.value, must(path.nested.get(index)));
    if (context.pace.shouldYield()) yield;
  }
}

/**
 * Executes the chosen operations, which must have passed `checkTxn`. The caller sets the response header, because only
 * the header of the outermost txn carries a revision.
 */
export function* executeTxn(
  txn: WriteTxn,
  context: TxnContext,
  request: TxnRequest,
  path: TxnPath,
): Fetching<Deferred<TxnResponse>> {
  const parts: Deferred<ResponseOp>[] = [];
  const operations = branch(request, path.isSuccess);
  for (const operation of operations) {
    if (txn.isFull) yield* txn.writePiece();
    const part = tryExecuteSimpleOp(txn, context, operation);
    parts.push(part ?? (yield* executeOp(txn, context, operations, parts.length, path)));
    if (context.pace.shouldYield()) yield;
  }
  return { make: () => combineResponses(parts, path.isSuccess, context) };
}

/** Executes a txn that contains only ranges against the given view. */
export function* readTxn(
  view: RangeView,
  context: Pick<TxnContext, "records" | "lessor" | "pace" | "allowance">,
  request: TxnRequest,
  path: TxnPath,
): Fetching<TxnResponse> {
  const parts = branch(request, path.isSuccess).map(({ request: operation }): Deferred<ResponseOp> =>
    operation.case === "requestRange"
      ? { make: () => readRangeOp(view, context, operation.value) }
      : resolvedDeferred(responseOp({ case: undefined })),
  );
  const responses = yield* resolveAll(parts, context.pace);
  return new TxnWireResponse(path.isSuccess, responses, revisionHeader(view.currentRevision));
}

function* readRangeOp(
  view: RangeView,
  { records, lessor, allowance }: Pick<TxnContext, "records" | "lessor" | "allowance">,
  request: RangeRequest,
): Fetching<ResponseOp> {
  allowance.check();
  if (isIndexOnly(request)) {
    const sources = { cache: records, leases: lessor, onFetch: allowance.spend };
    return responseOp({ case: "responseRange", value: yield* readKeysOnly(view, sources, request) });
  }
  const plan = yield* planRange(view, request);
  allowance.spend(plan.neededVersions);
  return responseOp({ case: "responseRange", value: yield* buildRangeResponse(records, plan) });
}

/** Checks whether both branches contain only ranges. Such a txn does not need to go through the log. */
export function isReadOnly({ success, failure }: TxnRequest): boolean {
  return success.every(isRange) && failure.every(isRange);
}

function isRange({ request }: RequestOp): boolean {
  return request.case === "requestRange";
}

/**
 * Executes a put or a single-key deletion that needs no existing value or lease and returns no keys. This is a fast
 * path, because large txns consist of such operations. For any other operation, does nothing and returns undefined.
 */
function tryExecuteSimpleOp(
  txn: WriteTxn,
  { responseCache }: TxnContext,
  { request }: RequestOp,
): Deferred<ResponseOp> | undefined {
  if (request.case === "requestPut") {
    const { key, value, lease, prevKv, ignoreValue, ignoreLease } = request.value;
    if (prevKv || ignoreValue || ignoreLease) return undefined;
    txn.put(key, value, lease);
    return responseCache.put(txn.currentRevision);
  }
  if (request.case === "requestDeleteRange") {
    const { key, rangeEnd, prevKv } = request.value;
    if (prevKv || rangeEnd.length > 0) return undefined;
    const isDeleted = txn.deleteKey(key);
    return responseCache.deletion(txn.currentRevision, isDeleted);
  }
  return undefined;
}

function* executeOp(
  txn: WriteTxn,
  context: TxnContext,
  operations: readonly RequestOp[],
  position: number,
  { nested }: TxnPath,
): Fetching<Deferred<ResponseOp>> {
  const { request } = must(operations[position]);
  switch (request.case) {
    case "requestRange":
      return context.skipsRanges
        ? resolvedDeferred(responseOp({ case: undefined }))
        : rangeOp(txn, context, request.value);
    case "requestPut": {
      const written = yield* context.keptValues.valueFor(txn, request.value, operations, position + 1);
      const response = put(txn, context, request.value, written);
      return mapDeferred(response, (value) => responseOp({ case: "responsePut", value }));
    }
    case "requestDeleteRange": {
      const response = yield* deleteRange(txn, context, request.value, context.pace);
      return mapDeferred(response, (value) => responseOp({ case: "responseDeleteRange", value }));
    }
    case "requestTxn": {
      const response = yield* executeTxn(txn, context, request.value, must(nested.get(position)));
      return mapDeferred(response, (value) => responseOp({ case: "responseTxn", value }));
    }
    case undefined:
    default:
      return resolvedDeferred(responseOp({ case: undefined }));
  }
}

/** Notes the place of a range among the transaction's changes. It is planned and read when the response is built. */
function rangeOp(txn: WriteTxn, context: TxnContext, request: RangeRequest): Deferred<ResponseOp> {
  txn.countRange();
  const view = txn.viewForResponse();
  return { make: () => readRangeOp(view, context, request) };
}

function checkRange(view: RangeView, request: RangeRequest): void {
  const revision = Number(request.revision);
  if (revision === 0) return;
  if (revision > view.currentRevision) throw new DomainError("future-revision");
  if (revision < view.compactRevision) throw new DomainError("compacted");
}

function branch(txn: TxnRequest, isSuccess: boolean): readonly RequestOp[] {
  return isSuccess ? txn.success : txn.failure;
}

/** Combines the responses of the operations into one Txn response. */
function* combineResponses(
  parts: readonly Deferred<ResponseOp>[],
  succeeded: boolean,
  { pace }: TxnContext,
): Fetching<TxnResponse> {
  return new TxnWireResponse(succeeded, yield* resolveAll(parts, pace));
}

import { unreachable } from "../../lib/base/assert.ts";
import { bytesOf, compareByteStrings } from "../../lib/base/byte-string.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { LeaseId } from "../../lib/base/ids.ts";
import { keyUnits, Pace } from "../../lib/base/pace.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { sortInSlices } from "../../lib/base/sort-in-slices.ts";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from "../../lib/proto/gen/rpc_pb.js";
import type {
  AlarmMember,
  AlarmRequest,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  TxnResponse,
} from "../../lib/proto/gen/rpc_pb.js";
import { mapDeferred, resolvedDeferred } from "../mvcc/deferred.ts";
import type { Deferred } from "../mvcc/deferred.ts";
import type { Fetching } from "../mvcc/fetching.ts";
import type { Mvcc } from "../mvcc/mvcc.ts";
import { buildRangeResponse } from "../mvcc/range-wire-response.ts";
import { planRange } from "../mvcc/range-plan.ts";
import { revisionHeader } from "../mvcc/response-header.ts";
import type { WriteTxn } from "../mvcc/write-txn.ts";
import type { Lessor } from "../lease/lessor.ts";
import type { AuthStore } from "../auth/auth-store.ts";
import type { Membership } from "../cluster/membership.ts";
import { alarmOf } from "./alarms.ts";
import type { Alarms } from "./alarms.ts";
import { EMPTY_RESULT } from "./applier.ts";
import type { ApplyResult, Applier, ApplyContext, Evaluation } from "./applier.ts";
import { applyAuth } from "./auth-operations.ts";
import { KeptValues } from "./kept-values.ts";
import { checkSinglePut, deleteRange, put, type KvContext } from "./kv-operations.ts";
import type { Operation } from "./operation.ts";
import type { ApplyEvent, ResponseMessage } from "./outcome.ts";
import { TxnResponseCache } from "./txn-response-cache.ts";
import { RangeAllowance } from "./range-allowance.ts";
import { checkTxn, choosePath, executeTxn } from "./txn.ts";

/** The replicated state that operations modify. */
export interface State {
  readonly auth: AuthStore;
  readonly mvcc: Mvcc;
  readonly lessor: Lessor;
  readonly membership: Membership;
  readonly alarms: Alarms;
}

/** Returns the last link of the apply chain, which evaluates the operation against the state. */
export function stateApplier(state: State): Applier {
  return (operation, context) => {
    switch (operation.kind) {
      case "put":
        return applyPut(state, operation.request);
      case "range":
        return context.hasWaitingRequest ? applyRange(state.mvcc, operation.request) : EMPTY_RESULT;
      case "delete-range":
        return applyDeleteRange(state, operation.request);
      case "txn":
        return applyTxn(state, operation.request, context);
      case "lease-revoke":
        return revoke(state, operation.request);
      case "none":
        return EMPTY_RESULT;
      case "compaction":
      case "lease-grant":
      case "lease-checkpoint":
      case "alarm":
      case "cluster-version":
      case "member-attributes":
      case "downgrade-info":
      case "auth":
        return applySynchronously(state, operation, context);
    }
  };
}

type KindHandledSeparately = "put" | "range" | "delete-range" | "txn" | "lease-revoke" | "none";

/**
 * Applies an operation that reads and writes no keys. Each such operation finishes validating and encoding before it
 * changes the state, so that a failure changes nothing.
 */
function applySynchronously(
  state: State,
  operation: Exclude<Operation, { readonly kind: KindHandledSeparately }>,
  context: ApplyContext,
): ApplyResult {
  const { mvcc, membership } = state;
  switch (operation.kind) {
    case "compaction":
      return compact(mvcc, operation.request);
    case "lease-grant":
      return grant(state, operation.request, context);
    case "lease-checkpoint":
      return checkpoint(state, operation.request, context);
    case "alarm":
      return applyAlarm(state, operation.request);
    case "cluster-version":
      return resultWithoutResponse(membership.setClusterVersion(operation.request.ver));
    case "member-attributes": {
      const { memberID, memberAttributes } = operation.request;
      return resultWithoutResponse(
        membership.setAttributes(memberID, memberAttributes?.name ?? "", memberAttributes?.clientUrls ?? []),
      );
    }
    case "downgrade-info": {
      const { enabled, ver } = operation.request;
      return resultWithoutResponse(membership.setDowngrade({ isEnabled: enabled, targetVersion: enabled ? ver : "" }));
    }
    case "auth":
      return applyAuth(state.auth, operation.command, { revision: mvcc.currentRevision, index: context.index });
    default:
      return unreachable(operation);
  }
}

/** Returns the result for a transaction whose changes have been evaluated but not yet written. */
function writeResult(mvcc: Mvcc, txn: WriteTxn, response: Deferred<ResponseMessage>): ApplyResult {
  const { changes, piecedChanges } = txn;
  return { response, changes, piecedChanges, applyEvents: [], fault: undefined, write: () => mvcc.commit(txn) };
}

function applyPut({ mvcc, lessor }: State, request: PutRequest): Evaluation {
  const context = { lessor, records: mvcc };
  checkSinglePut(mvcc, context, request);
  if (request.ignoreValue) return putExistingValue(mvcc, context, request);
  const txn = mvcc.beginWrite();
  return writeResult(mvcc, txn, put(txn, context, request, request.value));
}

/** Applies a put that keeps the key's current value, which may have to be fetched. */
function* putExistingValue(mvcc: Mvcc, context: KvContext, request: PutRequest): Fetching<ApplyResult> {
  const txn = mvcc.beginWrite();
  const value = yield* new KeptValues(mvcc).valueFor(txn, request);
  return writeResult(mvcc, txn, put(txn, context, request, value));
}

function* applyRange(mvcc: Mvcc, request: RangeRequest): Fetching<ApplyResult> {
  const plan = yield* planRange(mvcc, request);
  return resultWithResponse({ make: () => buildRangeResponse(mvcc, plan) });
}

function* applyDeleteRange({ mvcc, lessor }: State, request: DeleteRangeRequest): Slices<ApplyResult> {
  const txn = mvcc.beginWrite();
  const response = yield* deleteRange(txn, { lessor, records: mvcc }, request, new Pace());
  return writeResult(mvcc, txn, response);
}

function* applyTxn(
  { mvcc, lessor }: State,
  request: TxnRequest,
  { hasWaitingRequest }: ApplyContext,
): Fetching<ApplyResult> {
  const pace = new Pace();
  const context = {
    lessor,
    records: mvcc,
    pace,
    responseCache: new TxnResponseCache(),
    allowance: new RangeAllowance(),
    keptValues: new KeptValues(mvcc),
    skipsRanges: !hasWaitingRequest,
  };
  const path = yield* choosePath({ view: mvcc, ...context }, request);
  yield* checkTxn(mvcc, context, request, path);
  const txn = mvcc.beginWrite();
  const response = yield* executeTxn(txn, context, request, path);
  context.keptValues.dropBatch();
  const header = revisionHeader(txn.currentRevision);
  const addHeader = (txnResponse: TxnResponse): TxnResponse => {
    txnResponse.header = header;
    return txnResponse;
  };
  return writeResult(mvcc, txn, mapDeferred(response, addHeader));
}

/** Revokes a lease. Deletes its attached keys in key order and in one revision, and then the lease itself. */
function* revoke({ mvcc, lessor }: State, { ID: id }: LeaseRevokeRequest): Slices<ApplyResult> {
  if (!lessor.lookup(id)) throw new DomainError("lease-not-found");
  const txn = mvcc.beginWrite();
  const pace = new Pace();
  for (const key of yield* sortInSlices(lessor.attachedKeys(id), compareByteStrings, ({ length }) =>
    keyUnits(length),
  )) {
    if (txn.isFull) yield* txn.writePiece();
    txn.deleteKey(bytesOf(key), key);
    if (pace.shouldYield(keyUnits(key.length))) yield;
  }
  const header = revisionHeader(txn.currentRevision);
  return {
    response: resolvedDeferred({ $typeName: "etcdserverpb.LeaseRevokeResponse", header }),
    changes: txn.changes,
    piecedChanges: txn.piecedChanges,
    applyEvents: [{ kind: "lease-revoked", id }],
    fault: undefined,
    write: () => commitRevocation({ mvcc, lessor }, txn, id),
  };
}

function* commitRevocation({ mvcc, lessor }: Pick<State, "mvcc" | "lessor">, txn: WriteTxn, id: LeaseId): Slices<void> {
  const slices = mvcc.commit(txn);
  if (slices) yield* slices;
  lessor.revoke(id);
}

function compact(mvcc: Mvcc, { revision, physical }: CompactionRequest): ApplyResult {
  const job = mvcc.scheduleCompaction(Number(revision));
  const event: ApplyEvent = {
    kind: "compaction-scheduled",
    revision: job.revision,
    previousRevision: job.previousRevision,
    isPhysical: physical,
  };
  const header = revisionHeader(mvcc.currentRevision);
  return resultWithResponse(resolvedDeferred({ $typeName: "etcdserverpb.CompactionResponse", header }), [event]);
}

function grant({ mvcc, lessor }: State, { ID, TTL }: LeaseGrantRequest, { nowMs }: ApplyContext): ApplyResult {
  const { id, ttlSeconds } = lessor.grant(ID, Number(TTL), nowMs);
  const response = {
    $typeName: "etcdserverpb.LeaseGrantResponse",
    header: revisionHeader(mvcc.currentRevision),
    ID: id,
    TTL: BigInt(ttlSeconds),
    error: "",
  } as const;
  return resultWithResponse(resolvedDeferred(response), [{ kind: "lease-granted", id, ttlSeconds }]);
}

function checkpoint({ mvcc, lessor }: State, request: LeaseCheckpointRequest, { nowMs }: ApplyContext): ApplyResult {
  const checkpoints = request.checkpoints.map(({ ID, remainingTTL }) => ({
    id: ID,
    remainingTtlSeconds: Number(remainingTTL),
  }));
  if (!lessor.applyCheckpoints(checkpoints, nowMs)) return { ...EMPTY_RESULT, fault: "lease-not-found" };
  const header = revisionHeader(mvcc.currentRevision);
  return resultWithResponse(resolvedDeferred({ $typeName: "etcdserverpb.LeaseCheckpointResponse", header }));
}

function applyAlarm({ alarms }: State, request: AlarmRequest): ApplyResult {
  const alarm = alarmOf(request.memberID, request.alarm);
  switch (request.action) {
    case AlarmAction.GET:
      return alarmResult(alarms.list(request.alarm));
    case AlarmAction.ACTIVATE:
      if (request.alarm === AlarmType.NONE) return alarmResult([]);
      return alarmResult([alarm], alarms.raise(alarm) ? [{ kind: "alarm-raised", alarm }] : []);
    case AlarmAction.DEACTIVATE:
      return alarms.clear(alarm) ? alarmResult([alarm], [{ kind: "alarm-cleared", alarm }]) : alarmResult([]);
    default:
      return alarmResult([]);
  }
}

function alarmResult(alarms: readonly AlarmMember[], applyEvents: readonly ApplyEvent[] = []): ApplyResult {
  return resultWithResponse(
    resolvedDeferred({ $typeName: "etcdserverpb.AlarmResponse", alarms: [...alarms] }),
    applyEvents,
  );
}

function resultWithResponse(response: Deferred<ResponseMessage>, applyEvents: readonly ApplyEvent[] = []): ApplyResult {
  return { response, changes: [], applyEvents, fault: undefined };
}

function resultWithoutResponse(applyEvents: readonly ApplyEvent[]): ApplyResult {
  return { ...EMPTY_RESULT, applyEvents };
}

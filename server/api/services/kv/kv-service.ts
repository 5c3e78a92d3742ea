import { checkTxnPermitted } from "../../../state/apply/key-permissions.ts";
import { isReadOnly } from "../../../state/apply/txn.ts";
import type { Caller } from "../../../state/auth/caller.ts";
import type { CallAccount } from "../../../lib/memory/call-account.ts";
import type { Fetching } from "../../../state/mvcc/fetching.ts";
import { readPoint } from "../../../state/mvcc/point-read.ts";
import { planRange, unreservedPlanBytes, VERSION_BYTES } from "../../../state/mvcc/range-plan.ts";
import { buildRangeResponse, type RangeWireResponse } from "../../../state/mvcc/range-wire-response.ts";
import type { ActivePolicy } from "../../../state/policy/active-policy.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type {
  CompactionResponse,
  DeleteRangeResponse,
  KV,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import type { CallContext, Implementation } from "../../../lib/rpc/service.ts";
import type { Access } from "../access.ts";
import { consistencyLevels, awaitConsistency } from "../consistency-levels.ts";
import { finalizeResponse, completeHeader } from "../header.ts";
import { observeOutcome } from "../observe-outcome.ts";
import { checkDeleteRange, checkPut, checkRange, checkTxn } from "./kv-checks.ts";
import { rangeStream } from "./range-stream.ts";
import { refuseIfCorrupt, refuseOnLearner } from "../refusals.ts";
import { writeWithinQuota, type GrowingCommand } from "../policy/write-within-quota.ts";
import { write } from "../write.ts";
import { isIndexOnly, readKeysOnly } from "../../../state/mvcc/keys-only-range.ts";
import type { Mvcc } from "../../../state/mvcc/mvcc.ts";

/** etcd's KV service. Reads are served from local state at one revision, and writes go through the Raft log. */
export function kvService(
  node: Node,
  access: Access,
  limits: { readonly maxTxnOps: number },
  policy?: ActivePolicy,
): Implementation<typeof KV> {
  const grow = <T extends PutResponse | TxnResponse>(call: CallContext, command: GrowingCommand): Promise<T> =>
    policy?.accounts.hasPrefixes
      ? writeWithinQuota<T>({ node, access, policy }, call, command)
      : write<T>(node, access, call, command);
  const authorizedRange = (request: RangeRequest, call: CallContext): RangeResponse | Promise<RangeResponse> => {
    if (!access.isEnabled) return range(node, request, call);
    const check = (caller: Caller): void => node.machine.auth.rights.checkRead(caller, request);
    return access.authorizedRead(call, check, () => range(node, request, call));
  };
  return {
    range(request, call) {
      refuseOnLearner(node, request.serializable);
      checkRange(request);
      return timedRange(node, request, () => {
        const consistencyWait = awaitConsistency(node, consistencyLevels["/etcdserverpb.KV/Range"](request), call);
        return consistencyWait
          ? consistencyWait.then(() => authorizedRange(request, call))
          : authorizedRange(request, call);
      });
    },
    rangeStream: (call) => rangeStream(node, access, call),
    put(request, call) {
      refuseOnLearner(node);
      checkPut(request);
      return grow<PutResponse>(call, { put: request });
    },
    deleteRange(request, call) {
      refuseOnLearner(node);
      checkDeleteRange(request);
      return write<DeleteRangeResponse>(node, access, call, { deleteRange: request });
    },
    async txn(request, call) {
      refuseOnLearner(node);
      const check = node.read(checkTxn(request, limits.maxTxnOps), call);
      if (check) await check;
      if (isReadOnly(request)) return timedReadTxn(node, access, call, request);
      return grow<TxnResponse>(call, { txn: request });
    },
    async compact(request, context) {
      refuseOnLearner(node);
      const call = access.shareChecks(context);
      await access.requireAdmin(call);
      const response = await write<CompactionResponse>(node, access, call, { compaction: request });
      if (request.physical) await node.state.compactor.waitUntilFlushed(Number(request.revision));
      return response;
    },
  };
}

/** Runs a range read and records its duration. */
function range(node: Node, request: RangeRequest, call: CallContext): RangeResponse | Promise<RangeResponse> {
  const startMs = node.clock.monotonicMs();
  return observeOutcome(
    () => executeRange(node, request, call),
    (isSuccess) => {
      node.stats.apply.onRange(isSuccess, node.clock.monotonicMs() - startMs);
    },
  );
}

/** Runs a Range call and records its total duration. As in etcd, that includes the wait for linearizability. */
function timedRange<T>(node: Node, request: RangeRequest, read: () => T | Promise<T>): T | Promise<T> {
  const startMs = node.clock.monotonicMs();
  return observeOutcome(read, (isSuccess, result) => {
    const tookMs = node.clock.monotonicMs() - startMs;
    if (node.machine.compatibility.hasLatencyMetrics) node.stats.requests.observe("Range", isSuccess, tookMs);
    node.stats.apply.reportIfSlow(request, tookMs, result);
  });
}

function executeRange(node: Node, request: RangeRequest, call: CallContext): RangeResponse | Promise<RangeResponse> {
  refuseIfCorrupt(node);
  const pointResponse = readPoint(node.machine.mvcc, request, call.consumer?.memory);
  if (pointResponse) return completeHeader(node, pointResponse);
  return node.read(readAndEncode(node, request, call), call);
}

function* readAndEncode(node: Node, request: RangeRequest, { consumer }: CallContext): Fetching<RangeResponse> {
  const { mvcc, lessor } = node.machine;
  const read = isIndexOnly(request)
    ? readKeysOnly(mvcc, { cache: mvcc, leases: lessor }, request)
    : readRecords(mvcc, request, consumer?.memory);
  const response = completeHeader(node, yield* read);
  // A range is encoded in place only if the transport holds a single copy of the response. Over HTTP, the JSON takes
  // several times the size of the message, so the encoded copy is counted against the memory budget too.
  yield* response.encode(consumer?.memory?.copies === 1);
  return response;
}

function* readRecords(mvcc: Mvcc, request: RangeRequest, memory: CallAccount | undefined): Fetching<RangeWireResponse> {
  const planBytes = bytesBeforePlanning(memory, [request]);
  if (planBytes > 0) yield planBytes;
  const plan = yield* planRange(mvcc, request);
  if (planBytes > 0) memory?.response.set(plan.neededVersions.length * VERSION_BYTES);
  return yield* buildRangeResponse(mvcc, plan);
}

/** While responses wait for memory, a read reserves its plan first. Thousands of plans could otherwise wait unreserved. */
function bytesBeforePlanning(memory: CallAccount | undefined, ranges: readonly RangeRequest[]): number {
  if (!memory?.areResponsesWaiting) return 0;
  return ranges.reduce((max, request) => Math.max(max, unreservedPlanBytes(request)), 0);
}

/** Runs a read-only transaction. As in etcd, the wait for linearizability does not make it a slow request. */
async function timedReadTxn(node: Node, access: Access, call: CallContext, request: TxnRequest): Promise<TxnResponse> {
  const { clock, stats } = node;
  const startMs = clock.monotonicMs();
  let readStartMs: number | undefined;
  const read = async (): Promise<TxnResponse> => {
    await awaitConsistency(node, consistencyLevels["/etcdserverpb.KV/Txn"](request), call);
    readStartMs = clock.monotonicMs();
    return readTxn(node, access, call, request);
  };
  return observeOutcome(read, (isSuccess, result) => {
    const endMs = clock.monotonicMs();
    if (node.machine.compatibility.hasLatencyMetrics) stats.requests.observe("ReadonlyTxn", isSuccess, endMs - startMs);
    if (readStartMs !== undefined) stats.apply.reportIfSlow(request, endMs - readStartMs, result);
  });
}

async function readTxn(node: Node, access: Access, call: CallContext, request: TxnRequest): Promise<TxnResponse> {
  if (!access.isEnabled) return executeReadTxn(node, request, call);
  const check = (caller: Caller): void => checkTxnPermitted(node.machine, caller, request);
  return access.authorizedRead(call, check, () => executeReadTxn(node, request, call));
}

async function executeReadTxn(node: Node, request: TxnRequest, call: CallContext): Promise<TxnResponse> {
  const operations = [...request.success, ...request.failure].map((operation) => operation.request);
  const ranges = operations.flatMap((operation) => (operation.case === "requestRange" ? [operation.value] : []));
  const planBytes = bytesBeforePlanning(call.consumer?.memory, ranges);
  if (planBytes > 0) await node.reserveMemory(call, planBytes);
  refuseIfCorrupt(node);
  return finalizeResponse(node, await node.read(node.machine.readTxn(request), call), call);
}

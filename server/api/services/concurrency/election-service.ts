import { create } from "@bufbuild/protobuf";
import { must } from "../../../lib/base/assert.ts";
import { equalBytes } from "../../../lib/base/bytes.ts";
import { DomainError, type Fault } from "../../../lib/base/domain-error.ts";
import { Event_EventType as EventType, type KeyValue } from "../../../lib/proto/gen/kv_pb.js";
import { TxnRequestSchema, type ResponseHeader } from "../../../lib/proto/gen/rpc_pb.js";
import {
  CampaignResponseSchema,
  LeaderResponseSchema,
  ProclaimResponseSchema,
  ResignResponseSchema,
  type CampaignRequest,
  type CampaignResponse,
  type Election,
  type LeaderKey,
  type LeaderRequest,
  type LeaderResponse,
} from "../../../lib/proto/gen/v3election_pb.js";
import type { CallContext, Implementation, StreamCall } from "../../../lib/rpc/service.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import { headerOf } from "../header.ts";
import { LongCall } from "../long-call.ts";
import {
  firstWaiterRequest,
  isCreatedAt,
  queuePrefix,
  queueRange,
  sessionLease,
  enqueue,
  cleanUpAfterFailure,
  waitForPredecessors,
  withFaultsAsUnknown,
  type QueueServices,
} from "./wait-queue.ts";
import { CallWatches } from "../watch/watch-feed.ts";

/**
 * etcd's Election service. Candidates queue under the election's name (see `wait-queue.ts`), and the first in the queue
 * is the leader (etcd api/v3election, concurrency.Election).
 */
export function electionService(services: QueueServices): Implementation<typeof Election> {
  return {
    campaign: (request, call) => withFaultsAsUnknown(() => campaign(services, request, new LongCall(call))),
    async proclaim({ leader, value }, call) {
      const proclamation = { leader: requireLeaderKey(leader), value };
      const header = await withFaultsAsUnknown(() => proclaim(services, proclamation, call));
      return create(ProclaimResponseSchema, { ...(header && { header }) });
    },
    async leader({ name }, call) {
      const first = firstWaiterRequest(queuePrefix(name));
      const { header, kvs } = await withFaultsAsUnknown(() => services.kv.range(first, call));
      const [kv] = kvs;
      if (!kv) throw new RpcError(Code.UNKNOWN, "election: no leader");
      return create(LeaderResponseSchema, { kv, ...(header && { header }) });
    },
    observe: (call) => observe(services, call),
    async resign({ leader }, call) {
      const leaderKey = requireLeaderKey(leader);
      const header = await withFaultsAsUnknown(() => resign(services, leaderKey, call));
      return create(ResignResponseSchema, { ...(header && { header }) });
    },
  };
}

function requireLeaderKey(leader: LeaderKey | undefined): LeaderKey {
  if (!leader) throw new RpcError(Code.UNKNOWN, '"leader" field must be provided');
  return leader;
}

async function campaign(
  services: QueueServices,
  { name, lease: requestedLease, value }: CampaignRequest,
  call: CallContext,
): Promise<CampaignResponse> {
  const watches = new CallWatches(services, call);
  const prefix = queuePrefix(name);
  const lease = await sessionLease(services, requestedLease, call);
  const { key, createRevision, existingValue, header } = await enqueue(services, { prefix, lease, value }, call);
  const leader = { name, key, rev: createRevision, lease };
  try {
    if (existingValue && !equalBytes(existingValue, value)) await proclaim(services, { leader, value }, call);
    await waitForPredecessors(services, prefix, createRevision - 1n, { call, watches });
  } catch (error) {
    if (call.isCancelled) await cleanUpAfterFailure(call, (cleanupCall) => resign(services, leader, cleanupCall));
    throw error;
  }
  return create(CampaignResponseSchema, { leader, ...(header && { header }) });
}

/** The fields of a `LeaderKey` that identify one leader's tenure, as Campaign returned them. */
type Leadership = Pick<LeaderKey, "key" | "rev" | "lease">;

async function proclaim(
  { kv }: QueueServices,
  { leader, value }: { readonly leader: Leadership; readonly value: Uint8Array },
  call: CallContext,
): Promise<ResponseHeader | undefined> {
  const { key, rev, lease } = leader;
  const txn = create(TxnRequestSchema, {
    compare: [isCreatedAt(key, rev)],
    success: [{ request: { case: "requestPut", value: { key, value, lease } } }],
  });
  const { header, succeeded } = await kv.txn(txn, call);
  if (!succeeded) throw new RpcError(Code.UNKNOWN, "election: not leader");
  return header;
}

/** Deletes the leader key. Does nothing if the key has already been deleted or re-created. */
async function resign(
  { kv }: QueueServices,
  { key, rev }: Leadership,
  call: CallContext,
): Promise<ResponseHeader | undefined> {
  const txn = create(TxnRequestSchema, {
    compare: [isCreatedAt(key, rev)],
    success: [{ request: { case: "requestDeleteRange", value: { key } } }],
  });
  const { header } = await kv.txn(txn, call);
  return header;
}

/**
 * Handles the Observe RPC. As in etcd, a stream that cannot continue, because history is compacted or permission is
 * denied from the start, finishes with OK. A stream that loses its access fails with the reason.
 */
async function observe(services: QueueServices, call: StreamCall<LeaderRequest, LeaderResponse>): Promise<void> {
  const longCall = new LongCall(call);
  const watches = new CallWatches(services, longCall);
  for await (const { name } of call.requests) {
    const context = { call, longCall, watches, hasBegun: false };
    try {
      for (;;) await observeLeader(services, queuePrefix(name), context);
    } catch (error) {
      if (!call.isCancelled) call.audit?.onWatch(queueRange(queuePrefix(name)), error);
      if (context.hasBegun && error instanceof DomainError && REVOCATIONS.has(error.fault)) throw error;
      if (error instanceof DomainError || error instanceof RpcError) return;
      throw error;
    }
  }
}

const REVOCATIONS: ReadonlySet<Fault> = new Set([
  "permission-denied",
  "user-empty",
  "invalid-auth-token",
  "auth-old-revision",
]);

interface ObserveContext {
  /** Whether a read of the election has been permitted. */
  hasBegun: boolean;
  readonly call: StreamCall<LeaderRequest, LeaderResponse>;
  readonly longCall: LongCall;
  readonly watches: CallWatches;
}

/**
 * Sends the current leader, after waiting for one if necessary. Then sends each value that it proclaims, until its key
 * is deleted.
 */
async function observeLeader(services: QueueServices, prefix: Uint8Array, context: ObserveContext): Promise<void> {
  const { call, longCall, watches } = context;
  const { node, kv } = services;
  const { header, kvs } = await kv.range(firstWaiterRequest(prefix), longCall);
  context.hasBegun = true;
  call.audit?.onWatch(queueRange(prefix));
  const revision = must(header).revision;
  const [currentLeader] = kvs;
  const sendLeader = async (leaderKv: KeyValue, headerRevision: bigint): Promise<void> => {
    const response = create(LeaderResponseSchema, { header: headerOf(node, Number(headerRevision)), kv: leaderKv });
    const memory = call.consumer?.memory;
    const bytes = leaderKv.key.length + leaderKv.value.length;
    memory?.response.set(0);
    await node.reserveMemory(call, bytes);
    if (!call.send(response)) await call.drained();
    memory?.response.set(0);
  };
  const leader = currentLeader ?? (await waitForFirstPut(prefix, Number(revision), watches));
  const startRevision = currentLeader ? revision : leader.modRevision;
  await sendLeader(leader, startRevision);
  await watches.withFeed({ key: leader.key, rangeEnd: new Uint8Array() }, Number(startRevision) + 1, async (feed) => {
    for (;;) {
      const { type, kv: eventKv } = await feed.next();
      if (type === EventType.DELETE) return;
      await sendLeader(must(eventKv), must(eventKv).modRevision);
    }
  });
}

function waitForFirstPut(prefix: Uint8Array, startRevision: number, watches: CallWatches): Promise<KeyValue> {
  return watches.withFeed(queueRange(prefix), startRevision, async (feed) => {
    for (;;) {
      const { type, kv } = await feed.next();
      if (type === EventType.PUT) return must(kv);
    }
  });
}

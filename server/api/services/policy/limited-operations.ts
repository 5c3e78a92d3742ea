import { create } from "@bufbuild/protobuf";
import { concatBytes } from "../../../lib/base/bytes.ts";
import type { Operation } from "../../../state/policy/total-by-account.ts";
import {
  DeleteRangeRequestSchema,
  PutRequestSchema,
  TxnRequestSchema,
  type DeleteRangeRequest,
  type LeaseTimeToLiveRequest,
  type PutRequest,
  type RangeRequest,
  type TxnRequest,
} from "../../../lib/proto/gen/rpc_pb.js";
import type {
  CampaignRequest,
  LeaderRequest,
  ProclaimRequest,
  ResignRequest,
} from "../../../lib/proto/gen/v3election_pb.js";
import type { LockRequest, UnlockRequest } from "../../../lib/proto/gen/v3lock_pb.js";
import { queuePrefix, queueRange } from "../concurrency/wait-queue.ts";
import { NO_KEYS, type LimitedOperation } from "./request-limiter.ts";

const EMPTY = new Uint8Array();

/**
 * The methods that rate limits apply to, with a function that tells what a request does with keys. A lock or an election
 * is admitted once for the whole call, because a refusal between its steps would leave its key behind. Watches are
 * admitted by `WatchAdmitter`. Lease keep-alives and the other services are never limited.
 */
export const LIMITED_OPERATIONS: Readonly<Record<string, (request: never) => LimitedOperation>> = {
  "/etcdserverpb.KV/Range": (value: RangeRequest) => ({ case: "requestRange", value }),
  "/etcdserverpb.KV/RangeStream": (value: RangeRequest) => ({ case: "requestRange", value }),
  "/etcdserverpb.KV/Put": (value: PutRequest) => ({ case: "requestPut", value }),
  "/etcdserverpb.KV/DeleteRange": (value: DeleteRangeRequest) => ({ case: "requestDeleteRange", value }),
  "/etcdserverpb.KV/Txn": (value: TxnRequest) => ({ case: "requestTxn", value }),
  "/etcdserverpb.KV/Compact": () => NO_KEYS,
  "/etcdserverpb.Lease/LeaseGrant": () => NO_KEYS,
  "/etcdserverpb.Lease/LeaseRevoke": () => NO_KEYS,
  "/etcdserverpb.Lease/LeaseTimeToLive": ({ ID, keys }: LeaseTimeToLiveRequest) =>
    keys ? { case: "leaseKeys", id: ID } : NO_KEYS,
  "/etcdserverpb.Lease/LeaseLeases": () => ({ case: "leaseList" }),
  "/v3lockpb.Lock/Lock": ({ name, lease }: LockRequest) => joinQueue(name, lease, EMPTY),
  "/v3lockpb.Lock/Unlock": ({ key }: UnlockRequest) => deletion(key),
  "/v3electionpb.Election/Campaign": ({ name, lease, value }: CampaignRequest) => joinQueue(name, lease, value),
  "/v3electionpb.Election/Proclaim": ({ leader, value }: ProclaimRequest) =>
    leader
      ? { case: "requestPut", value: create(PutRequestSchema, { key: leader.key, lease: leader.lease, value }) }
      : NO_KEYS,
  "/v3electionpb.Election/Resign": ({ leader }: ResignRequest) => (leader ? deletion(leader.key) : NO_KEYS),
  "/v3electionpb.Election/Leader": ({ name }: LeaderRequest) => readQueue(name),
  "/v3electionpb.Election/Observe": ({ name }: LeaderRequest) => readQueue(name),
};

function joinQueue(name: Uint8Array, lease: bigint, value: Uint8Array): Operation {
  const prefix = queuePrefix(name);
  const key = concatBytes([prefix, new TextEncoder().encode(lease.toString(16))]);
  const put = { request: { case: "requestPut" as const, value: { key, value, lease } } };
  return { case: "requestTxn", value: create(TxnRequestSchema, { compare: [queueRange(prefix)], success: [put] }) };
}

function readQueue(name: Uint8Array): Operation {
  return { case: "requestRange", value: { ...queueRange(queuePrefix(name)), countOnly: false } };
}

function deletion(key: Uint8Array): Operation {
  return { case: "requestDeleteRange", value: create(DeleteRangeRequestSchema, { key }) };
}

import { isReadOnly } from "../../state/apply/txn.ts";
import type { Compatibility } from "../../lib/base/compatibility.ts";
import type { Node } from "../../member/assembly/node.ts";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  type AlarmRequest,
  type MemberListRequest,
  type RangeRequest,
  type TxnRequest,
} from "../../lib/proto/gen/rpc_pb.js";
import type { CallContext } from "../../lib/rpc/service.ts";

/**
 * The consistency level of an RPC, which determines what the handler waits for before it responds. It does not cover
 * the permission check.
 */
export type ConsistencyLevel =
  /** Waits until the request's own log entry is applied, and returns the result. */
  | "log"
  /** Waits until a quorum has confirmed the leader and this member has applied what was committed by then. */
  | "linearizable"
  /**
   * Is served by the leader, which must have confirmed its leadership and applied its committed entries
   * (`tasks/lease-requests`).
   */
  | "leader"
  /** Does not wait. The response reflects this member's applied state, or an action local to this member. */
  | "own-state"
  /** Consists of calls to other services, each with its own consistency level. */
  | "composed";

/**
 * The consistency level of every RPC, as in etcd 3.6 (etcdserver/v3_server.go). Every handler that responds from the
 * replicated state uses this table. Otherwise a lagging member could contradict a response that the client just
 * received from another member.
 */
export const consistencyLevels = {
  "/etcdserverpb.KV/Range": ({ serializable }: RangeRequest): ConsistencyLevel =>
    serializable ? "own-state" : "linearizable",
  "/etcdserverpb.KV/RangeStream": ({ serializable }: RangeRequest): ConsistencyLevel =>
    serializable ? "own-state" : "linearizable",
  "/etcdserverpb.KV/Put": "log",
  "/etcdserverpb.KV/DeleteRange": "log",
  "/etcdserverpb.KV/Txn": (request: TxnRequest): ConsistencyLevel => {
    if (!isReadOnly(request)) return "log";
    return isSerializable(request) ? "own-state" : "linearizable";
  },
  "/etcdserverpb.KV/Compact": "log",
  "/etcdserverpb.Watch/Watch": "own-state",
  "/etcdserverpb.Lease/LeaseGrant": "log",
  "/etcdserverpb.Lease/LeaseRevoke": "log",
  "/etcdserverpb.Lease/LeaseKeepAlive": "leader",
  "/etcdserverpb.Lease/LeaseTimeToLive": "leader",
  "/etcdserverpb.Lease/LeaseLeases": "own-state",
  "/etcdserverpb.Cluster/MemberAdd": "log",
  "/etcdserverpb.Cluster/MemberRemove": "log",
  "/etcdserverpb.Cluster/MemberUpdate": "log",
  "/etcdserverpb.Cluster/MemberList": ({ linearizable }: MemberListRequest): ConsistencyLevel =>
    linearizable ? "linearizable" : "own-state",
  "/etcdserverpb.Cluster/MemberPromote": "log",
  // etcd sends GET through the log too.
  "/etcdserverpb.Maintenance/Alarm": ({ action }: AlarmRequest): ConsistencyLevel =>
    action === AlarmAction.GET ? "linearizable" : "log",
  "/etcdserverpb.Maintenance/Status": "own-state",
  "/etcdserverpb.Maintenance/Defragment": "own-state",
  "/etcdserverpb.Maintenance/Hash": "own-state",
  "/etcdserverpb.Maintenance/HashKV": "own-state",
  "/etcdserverpb.Maintenance/Snapshot": "own-state",
  "/etcdserverpb.Maintenance/MoveLeader": "own-state",
  "/etcdserverpb.Maintenance/Downgrade": "linearizable",
  "/etcdserverpb.Auth/AuthEnable": "log",
  "/etcdserverpb.Auth/AuthDisable": "log",
  "/etcdserverpb.Auth/AuthStatus": (_: unknown, { authStatusNeedsRoot }: Compatibility): ConsistencyLevel =>
    authStatusNeedsRoot ? "log" : "linearizable",
  // The password is verified against local state. The resulting login then goes through the log.
  "/etcdserverpb.Auth/Authenticate": "linearizable",
  "/etcdserverpb.Auth/UserAdd": "log",
  "/etcdserverpb.Auth/UserGet": "log",
  "/etcdserverpb.Auth/UserList": "log",
  "/etcdserverpb.Auth/UserDelete": "log",
  "/etcdserverpb.Auth/UserChangePassword": "log",
  "/etcdserverpb.Auth/UserGrantRole": "log",
  "/etcdserverpb.Auth/UserRevokeRole": "log",
  "/etcdserverpb.Auth/RoleAdd": "log",
  "/etcdserverpb.Auth/RoleGet": "log",
  "/etcdserverpb.Auth/RoleList": "log",
  "/etcdserverpb.Auth/RoleDelete": "log",
  "/etcdserverpb.Auth/RoleGrantPermission": "log",
  "/etcdserverpb.Auth/RoleRevokePermission": "log",
  "/v3lockpb.Lock/Lock": "composed",
  "/v3lockpb.Lock/Unlock": "composed",
  "/v3electionpb.Election/Campaign": "composed",
  "/v3electionpb.Election/Proclaim": "composed",
  "/v3electionpb.Election/Leader": "composed",
  "/v3electionpb.Election/Observe": "composed",
  "/v3electionpb.Election/Resign": "composed",
  "/kvorum.v1.Membership/Replace": "log",
  "/kvorum.v1.Membership/AddStandby": "log",
  "/kvorum.v1.Membership/Switchover": "log",
  "/kvorum.v1.Activity/Report": "own-state",
  "/grpc.health.v1.Health/Check": "own-state",
  "/grpc.health.v1.Health/Watch": "own-state",
} as const satisfies Readonly<
  Record<string, ConsistencyLevel | ((request: never, compatibility: Compatibility) => ConsistencyLevel)>
>;

/**
 * Waits until local state is current enough for a linearizable read, if the level requires that. For every other level,
 * returns undefined instead of a promise.
 */
export function awaitConsistency(
  node: Pick<Node, "linearizable">,
  level: ConsistencyLevel,
  call?: CallContext,
): Promise<void> | undefined {
  return level === "linearizable" ? node.linearizable(call) : undefined;
}

function isSerializable({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].every(({ request }) => request.case === "requestRange" && request.value.serializable);
}

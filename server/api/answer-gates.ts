import { isReadOnly } from "../apply/txn.ts";
import type { Compatibility } from "../base/compatibility.ts";
import type { Node } from "../node/node.ts";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  type AlarmRequest,
  type MemberListRequest,
  type RangeRequest,
  type TxnRequest,
} from "../proto/gen/rpc_pb.js";

/** What an answer waits for, besides its caller's rights. */
export type Gate =
  /** Its own entry: it is what applying that gave. */
  | "log"
  /** A quorum has confirmed who leads since the call, and this member has applied what was committed by then. */
  | "linearizable"
  /** The leader is asked, which knows that it leads and has applied what is committed (`replica/lease-keeper`). */
  | "leader"
  /** Nothing: it says what this member has applied, or does, by itself. */
  | "own-state"
  /** It is put together from calls of other services, each behind its own gate. */
  | "composed";

/**
 * The gate of every RPC, as etcd 3.6 has it (etcdserver/v3_server.go). Whatever answers from the replicated state goes
 * through here: a member that is behind would otherwise deny what its client was just told elsewhere.
 */
export const answerGates = {
  "/etcdserverpb.KV/Range": ({ serializable }: RangeRequest): Gate => (serializable ? "own-state" : "linearizable"),
  "/etcdserverpb.KV/RangeStream": ({ serializable }: RangeRequest): Gate =>
    serializable ? "own-state" : "linearizable",
  "/etcdserverpb.KV/Put": "log",
  "/etcdserverpb.KV/DeleteRange": "log",
  "/etcdserverpb.KV/Txn": (request: TxnRequest): Gate => {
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
  "/etcdserverpb.Cluster/MemberList": ({ linearizable }: MemberListRequest): Gate =>
    linearizable ? "linearizable" : "own-state",
  "/etcdserverpb.Cluster/MemberPromote": "log",
  // etcd brings the question through the log, too.
  "/etcdserverpb.Maintenance/Alarm": ({ action }: AlarmRequest): Gate =>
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
  "/etcdserverpb.Auth/AuthStatus": (_: unknown, { authStatusNeedsRoot }: Compatibility): Gate =>
    authStatusNeedsRoot ? "log" : "linearizable",
  // The password is looked at here; what comes of it goes through the log.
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
  "/grpc.health.v1.Health/Check": "own-state",
  "/grpc.health.v1.Health/Watch": "own-state",
} as const satisfies Readonly<Record<string, Gate | ((request: never, compatibility: Compatibility) => Gate)>>;

/** Lets an answer from this member's state through its gate; at once, without a promise, if it waits for nothing. */
export function passGate(node: Pick<Node, "linearizable">, gate: Gate): Promise<void> | undefined {
  return gate === "linearizable" ? node.linearizable() : undefined;
}

function isSerializable({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].every(({ request }) => request.case === "requestRange" && request.value.serializable);
}

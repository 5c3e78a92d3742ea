import { byteString } from "../../../lib/base/byte-string.ts";
import { hexId } from "../../../lib/base/ids.ts";
import { isReadOnly } from "../../../state/apply/txn.ts";
import type { KeyAccess } from "../../../state/policy/audit-filter.ts";
import { LEASE_EXPIRY_METHOD, type KeyAction } from "../../../state/policy/audit-line.ts";
import type { AuditOperation } from "../../../state/policy/policy.ts";
import { Permission_Type as PermissionType } from "../../../lib/proto/gen/auth_pb.js";
import type { AddStandbyRequest, ReplaceRequest } from "../../../lib/proto/gen/kvorum_membership_pb.js";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  DowngradeRequest_DowngradeAction as DowngradeAction,
  type AlarmRequest,
  type AuthRoleGrantPermissionRequest,
  type AuthRoleRevokePermissionRequest,
  type AuthUserGrantRoleRequest,
  type AuthUserRevokeRoleRequest,
  type CompactionRequest,
  type DeleteRangeRequest,
  type DowngradeRequest,
  type LeaseTimeToLiveRequest,
  type LeaseTimeToLiveResponse,
  type MemberAddRequest,
  type MemberUpdateRequest,
  type MoveLeaderRequest,
  type PutRequest,
  type RangeRequest,
  type TxnRequest,
  type TxnResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import type { ResignRequest } from "../../../lib/proto/gen/v3election_pb.js";
import { alarmName } from "../../../state/apply/alarm-name.ts";
import { MAX_PEER_URLS } from "../admin/peer-urls.ts";
import { queuePrefix, queueRange } from "../concurrency/wait-queue.ts";

/**
 * Describes a method for the audit log. The functions name each field that they copy from a request, so that no value,
 * password or token can reach a line.
 */
export interface AuditedMethod {
  /** Without an operation, only a `Denied` rule selects the call. */
  readonly operation?: AuditOperation | ((request: never) => AuditOperation | undefined);
  /** The keys that the request names. The response is undefined if the call failed. */
  readonly keys?: (request: never, response: never) => Iterable<KeyAccess>;
  readonly target?: (request: never) => Readonly<Record<string, string>>;
  /** Whether the call writes a key and then waits for any length of time. Each of its writes gets a line at once. */
  readonly waitsInQueue?: true;
  /** Whether the call reads or deletes keys that the request does not name. */
  readonly hasUnnamedKeys?: true;
}

interface Keys {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}
interface Named<Name> {
  readonly name: Name;
}
interface Identified {
  readonly ID: bigint;
}

const ADMIN: AuditedMethod = { operation: "Admin" };
/** RangeStream can fail before it has read its request. */
const RANGE: AuditedMethod = {
  operation: "Read",
  keys: (request?: RangeRequest) => (request ? [keyAccess("read", request)] : []),
};
const USER_CHANGE: AuditedMethod = { ...ADMIN, target: ({ name }: Named<string>) => ({ user: name }) };
const MEMBER_CHANGE: AuditedMethod = { ...ADMIN, target: ({ ID }: Identified) => ({ member: hexId(ID) }) };
const LEASE_CHANGE: AuditedMethod = { operation: "Write", target: leaseTarget };
const REVOCATION: AuditedMethod = { ...LEASE_CHANGE, hasUnnamedKeys: true };
const ENQUEUE: AuditedMethod = { operation: "Write", keys: queueKeys("put"), waitsInQueue: true };

/** The methods by name. The streams Watch and Observe are missing, because they report each watch themselves. */
export const AUDITED_METHODS: Readonly<Record<string, AuditedMethod>> = {
  Range: RANGE,
  RangeStream: RANGE,
  Put: { operation: "Write", keys: (request: PutRequest) => writeKeys("put", request) },
  DeleteRange: { operation: "Write", keys: (request: DeleteRangeRequest) => writeKeys("delete", request) },
  Txn: { operation: (request: TxnRequest) => (isReadOnly(request) ? "Read" : "Write"), keys: txnKeys },
  Compact: { ...ADMIN, target: ({ revision }: CompactionRequest) => ({ revision: String(revision) }) },

  LeaseGrant: LEASE_CHANGE,
  LeaseRevoke: REVOCATION,
  [LEASE_EXPIRY_METHOD]: REVOCATION,
  LeaseTimeToLive: {
    target: leaseTarget,
    operation: ({ keys }: LeaseTimeToLiveRequest) => (keys ? "Read" : undefined),
    keys: leaseKeys,
    hasUnnamedKeys: true,
  },

  Lock: ENQUEUE,
  Unlock: { operation: "Write", keys: (request: Keys) => [keyAccess("delete", request)] },
  Campaign: ENQUEUE,
  Proclaim: { operation: "Write", keys: leaderKeys("put") },
  Resign: { operation: "Write", keys: leaderKeys("delete") },
  Leader: { operation: "Read", keys: queueKeys("read") },

  MemberAdd: { ...ADMIN, target: ({ peerURLs }: MemberAddRequest) => ({ peers: hostsOf(peerURLs) }) },
  MemberRemove: MEMBER_CHANGE,
  MemberPromote: MEMBER_CHANGE,
  MemberUpdate: {
    ...ADMIN,
    target: ({ ID, peerURLs }: MemberUpdateRequest) => ({ member: hexId(ID), peers: hostsOf(peerURLs) }),
  },
  Replace: {
    ...ADMIN,
    target: ({ memberId, peerUrls }: ReplaceRequest) => ({ member: hexId(memberId), peers: hostsOf(peerUrls) }),
  },
  AddStandby: { ...ADMIN, target: ({ peerUrls }: AddStandbyRequest) => ({ peers: hostsOf(peerUrls) }) },
  Switchover: ADMIN,

  Alarm: {
    operation: ({ action }: AlarmRequest) => (action === AlarmAction.GET ? undefined : "Admin"),
    target: ({ action, alarm, memberID }: AlarmRequest) => ({
      action: AlarmAction[action] ?? String(action),
      alarm: alarmName(alarm),
      member: hexId(memberID),
    }),
  },
  Defragment: ADMIN,
  Snapshot: { ...ADMIN, keys: () => [{ action: "read", key: "", rangeEnd: "\0" }] },
  MoveLeader: { ...ADMIN, target: ({ targetID }: MoveLeaderRequest) => ({ member: hexId(targetID) }) },
  Downgrade: {
    ...ADMIN,
    target: ({ action, version }: DowngradeRequest) => ({ action: DowngradeAction[action] ?? String(action), version }),
  },

  Authenticate: { operation: "Login" },
  AuthEnable: ADMIN,
  AuthDisable: ADMIN,
  UserAdd: USER_CHANGE,
  UserDelete: USER_CHANGE,
  UserChangePassword: USER_CHANGE,
  UserGrantRole: { ...ADMIN, target: ({ user, role }: AuthUserGrantRoleRequest) => ({ user, role }) },
  UserRevokeRole: { ...ADMIN, target: ({ name, role }: AuthUserRevokeRoleRequest) => ({ user: name, role }) },
  RoleAdd: { ...ADMIN, target: ({ name }: Named<string>) => ({ role: name }) },
  RoleDelete: { ...ADMIN, target: ({ role }: { readonly role: string }) => ({ role }) },
  RoleGrantPermission: {
    ...ADMIN,
    keys: ({ perm }: AuthRoleGrantPermissionRequest) => (perm ? [keyAccess("grant", perm)] : []),
    target: ({ name, perm }: AuthRoleGrantPermissionRequest) => ({
      role: name,
      ...(perm && { permission: PermissionType[perm.permType] ?? String(perm.permType) }),
    }),
  },
  RoleRevokePermission: {
    ...ADMIN,
    keys: (request: AuthRoleRevokePermissionRequest) => [keyAccess("revoke", request)],
    target: ({ role }: AuthRoleRevokePermissionRequest) => ({ role }),
  },
};

/** Returns the access to the key or the range of a request. */
export function keyAccess(action: KeyAction, { key, rangeEnd }: Keys): KeyAccess {
  return { action, key: byteString(key), rangeEnd: rangeEnd ? byteString(rangeEnd) : "" };
}

/** A write that returns the previous values also reads them. */
function writeKeys(action: "put" | "delete", request: PutRequest | DeleteRangeRequest): readonly KeyAccess[] {
  const write = keyAccess(action, request);
  return request.prevKv ? [write, { ...write, action: "read" }] : [write];
}

/** Yields the writes of both branches, and the reads except those of a branch that is known not to have run. */
function* txnKeys(request: TxnRequest, response: TxnResponse | undefined): Generator<KeyAccess> {
  const pending = [{ txn: request, result: response, isSkipped: false }];
  for (const { txn, result, isSkipped: isTxnSkipped } of pending) {
    if (!isTxnSkipped) for (const compare of txn.compare) yield keyAccess("read", compare);
    for (const isSuccess of [true, false]) {
      const isSkipped = isTxnSkipped || result?.succeeded === !isSuccess;
      for (const [index, { request: operation }] of (isSuccess ? txn.success : txn.failure).entries()) {
        if (operation.case === "requestTxn") {
          const nested = isSkipped ? undefined : result?.responses[index]?.response;
          pending.push({
            txn: operation.value,
            result: nested?.case === "responseTxn" ? nested.value : undefined,
            isSkipped,
          });
        } else if (operation.case === "requestRange") {
          if (!isSkipped) yield keyAccess("read", operation.value);
        } else if (operation.case !== undefined) {
          const accesses = writeKeys(operation.case === "requestPut" ? "put" : "delete", operation.value);
          yield* isSkipped ? accesses.slice(0, 1) : accesses;
        }
      }
    }
  }
}

function leaseTarget({ ID }: Identified): Readonly<Record<string, string>> {
  return { lease: hexId(ID) };
}

function* leaseKeys(_request: unknown, response: LeaseTimeToLiveResponse | undefined): Generator<KeyAccess> {
  for (const key of response?.keys ?? []) yield keyAccess("read", { key });
}

function queueKeys(action: KeyAction): (request: Named<Uint8Array>) => readonly KeyAccess[] {
  return ({ name }) => [keyAccess(action, queueRange(queuePrefix(name)))];
}

function leaderKeys(action: KeyAction): (request: Pick<ResignRequest, "leader">) => readonly KeyAccess[] {
  return ({ leader }) => (leader ? [keyAccess(action, leader)] : []);
}

/** Returns only the hosts of the URLs, because their other parts may hold a password. */
function hostsOf(urls: readonly string[]): string {
  return urls
    .slice(0, MAX_PEER_URLS)
    .map((url) => URL.parse(url)?.host ?? "")
    .join(",");
}

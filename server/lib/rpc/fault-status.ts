import { DomainError, type Fault } from "../base/domain-error.ts";
import { Code, RpcError, type Status } from "./status.ts";

/**
 * Maps every fault (the error code of a `DomainError`) to its gRPC status code and message. The compiler rejects a
 * missing row. Go clients compare the messages, so they match etcd's exactly (rpctypes of 3.6.16).
 */
export const faultStatus = {
  "empty-key": [Code.INVALID_ARGUMENT, "etcdserver: key is not provided"],
  "key-not-found": [Code.INVALID_ARGUMENT, "etcdserver: key not found"],
  "value-provided": [Code.INVALID_ARGUMENT, "etcdserver: value is provided"],
  "lease-provided": [Code.INVALID_ARGUMENT, "etcdserver: lease is provided"],
  "too-many-ops": [Code.INVALID_ARGUMENT, "etcdserver: too many operations in txn request"],
  "duplicate-key": [Code.INVALID_ARGUMENT, "etcdserver: duplicate key given in txn request"],
  "invalid-client-api-version": [Code.INVALID_ARGUMENT, "etcdserver: invalid client api version"],
  "invalid-sort-option": [Code.INVALID_ARGUMENT, "etcdserver: invalid sort option"],
  compacted: [Code.OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted"],
  "future-revision": [Code.OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision"],
  "no-space": [Code.RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded"],
  // Specific to Kvorum. It avoids the message of "no-space", to which tools react by compacting the whole cluster.
  "quota-exceeded": [Code.RESOURCE_EXHAUSTED, "kvorum: quota exceeded"],
  "rate-limited": [Code.RESOURCE_EXHAUSTED, "kvorum: rate limit exceeded"],
  "too-many-watches": [Code.RESOURCE_EXHAUSTED, "kvorum: watch limit exceeded"],
  "lease-not-found": [Code.NOT_FOUND, "etcdserver: requested lease not found"],
  "lease-exist": [Code.FAILED_PRECONDITION, "etcdserver: lease already exists"],
  "lease-ttl-too-large": [Code.OUT_OF_RANGE, "etcdserver: too large lease TTL"],
  "watch-canceled": [Code.CANCELED, "etcdserver: watch canceled"],
  "member-exist": [Code.FAILED_PRECONDITION, "etcdserver: member ID already exist"],
  "peer-url-exist": [Code.FAILED_PRECONDITION, "etcdserver: Peer URLs already exists"],
  "member-not-enough-started": [
    Code.FAILED_PRECONDITION,
    "etcdserver: re-configuration failed due to not enough started members",
  ],
  "member-bad-urls": [Code.INVALID_ARGUMENT, "etcdserver: given member URLs are invalid"],
  "member-not-found": [Code.NOT_FOUND, "etcdserver: member not found"],
  "member-not-learner": [Code.FAILED_PRECONDITION, "etcdserver: can only promote a learner member"],
  "learner-not-ready": [
    Code.FAILED_PRECONDITION,
    "etcdserver: can only promote a learner member which is in sync with leader",
  ],
  "members-changed": [Code.UNAVAILABLE, "etcdserver: re-configuration failed due to another change of members"],
  "standby-refused": [Code.FAILED_PRECONDITION, "kvorum: the change to the standby is refused:"],
  "too-many-learners": [Code.FAILED_PRECONDITION, "etcdserver: too many learner members in cluster"],
  "cluster-id-mismatch": [Code.FAILED_PRECONDITION, "etcdserver: cluster ID mismatch"],
  "request-too-large": [Code.INVALID_ARGUMENT, "etcdserver: request is too large"],
  // The message is that of grpc-go, which sends at most 2 GiB.
  "response-too-large": [Code.RESOURCE_EXHAUSTED, "grpc: trying to send message larger than max"],
  // etcd's own table lists this under a client-side error by mistake, so it is returned as Unknown.
  "too-many-requests": [Code.UNKNOWN, "etcdserver: too many requests"],
  "root-user-not-exist": [Code.FAILED_PRECONDITION, "etcdserver: root user does not exist"],
  "root-role-not-exist": [Code.FAILED_PRECONDITION, "etcdserver: root user does not have root role"],
  "user-already-exist": [Code.FAILED_PRECONDITION, "etcdserver: user name already exists"],
  "user-empty": [Code.INVALID_ARGUMENT, "etcdserver: user name is empty"],
  "user-not-found": [Code.FAILED_PRECONDITION, "etcdserver: user name not found"],
  "role-already-exist": [Code.FAILED_PRECONDITION, "etcdserver: role name already exists"],
  "role-not-found": [Code.FAILED_PRECONDITION, "etcdserver: role name not found"],
  "role-empty": [Code.INVALID_ARGUMENT, "etcdserver: role name is empty"],
  "auth-failed": [Code.INVALID_ARGUMENT, "etcdserver: authentication failed, invalid user ID or password"],
  // This error is not in etcd's table, so the message is that of etcd's auth store and the code is Unknown.
  "no-password-user": [Code.UNKNOWN, "auth: authentication failed, password was given for no password user"],
  "permission-not-given": [Code.INVALID_ARGUMENT, "etcdserver: permission not given"],
  "permission-denied": [Code.PERMISSION_DENIED, "etcdserver: permission denied"],
  "role-not-granted": [Code.FAILED_PRECONDITION, "etcdserver: role is not granted to the user"],
  "permission-not-granted": [Code.FAILED_PRECONDITION, "etcdserver: permission is not granted to the role"],
  "auth-not-enabled": [Code.FAILED_PRECONDITION, "etcdserver: authentication is not enabled"],
  "invalid-auth-token": [Code.UNAUTHENTICATED, "etcdserver: invalid auth token"],
  "invalid-auth-management": [Code.INVALID_ARGUMENT, "etcdserver: invalid auth management"],
  "auth-old-revision": [Code.INVALID_ARGUMENT, "etcdserver: revision of auth store is old"],
  "login-needed": [Code.UNAVAILABLE, "kvorum: authentication was enabled, so log in and open the stream again"],
  "password-changed": [
    Code.UNAVAILABLE,
    "kvorum: the user's password has changed, so log in and open the stream again",
  ],
  "watch-revoked": [Code.UNAVAILABLE, "kvorum: a watch on this stream has lost its access, so open the stream again"],
  "clients-held": [Code.UNAVAILABLE, "kvorum: the operator is still applying the users to this data, so try again"],
  "no-leader": [Code.UNAVAILABLE, "etcdserver: no leader"],
  impaired: [Code.UNAVAILABLE, "kvorum: this member is impaired, so try another one:"],
  // The text of an old gRPC error for a call that was never sent (isSafeRetryMutableRPC in clientv3).
  "not-submitted": [Code.UNAVAILABLE, "there is no connection available"],
  damaged: [
    Code.DATA_LOSS,
    "kvorum: this member's data is damaged, and it cannot read a record that the request needs; use another member " +
      'if there is one, and see "found damaged data" in this member\'s log for the remedy',
  ],
  "not-leader": [Code.FAILED_PRECONDITION, "etcdserver: not leader"],
  "leader-changed": [Code.UNAVAILABLE, "etcdserver: leader changed"],
  "not-capable": [Code.FAILED_PRECONDITION, "etcdserver: not capable"],
  stopped: [Code.UNAVAILABLE, "etcdserver: server stopped"],
  timeout: [Code.UNAVAILABLE, "etcdserver: request timed out"],
  "timeout-leader-fail": [Code.UNAVAILABLE, "etcdserver: request timed out, possibly due to previous leader failure"],
  "timeout-connection-lost": [Code.UNAVAILABLE, "etcdserver: request timed out, possibly due to connection lost"],
  "timeout-wait-applied": [
    Code.UNAVAILABLE,
    "etcdserver: request timed out, waiting for the applied index took too long",
  ],
  "timeout-leader-transfer": [Code.UNKNOWN, "etcdserver: request timed out, leader transfer took too long"],
  "not-enough-started": [Code.UNKNOWN, "etcdserver: re-configuration failed due to not enough started members"],
  unhealthy: [Code.UNAVAILABLE, "etcdserver: unhealthy cluster"],
  corrupt: [Code.DATA_LOSS, "etcdserver: corrupt cluster"],
  "not-supported-for-learner": [Code.FAILED_PRECONDITION, "etcdserver: rpc not supported for learner"],
  "bad-leader-transferee": [Code.FAILED_PRECONDITION, "etcdserver: bad leader transferee"],
  "not-primary-lessor": [Code.UNKNOWN, "not a primary lessor"],
  canceled: [Code.CANCELED, "etcdserver: request canceled"],
  "deadline-exceeded": [Code.DEADLINE_EXCEEDED, "etcdserver: context deadline exceeded"],
  "wrong-downgrade-version-format": [Code.INVALID_ARGUMENT, "etcdserver: wrong downgrade target version format"],
  "invalid-downgrade-target-version": [Code.INVALID_ARGUMENT, "etcdserver: invalid downgrade target version"],
  "downgrade-in-process": [Code.FAILED_PRECONDITION, "etcdserver: cluster has a downgrade job in progress"],
  "no-inflight-downgrade": [Code.FAILED_PRECONDITION, "etcdserver: no inflight downgrade job"],
  "cluster-version-unavailable": [Code.FAILED_PRECONDITION, "etcdserver: cluster version not found during downgrade"],
  // Specific to Kvorum. etcd crashes in this situation.
  "not-applied": [
    Code.INTERNAL,
    "kvorum: the request cannot be applied because of a bug and has changed " +
      "nothing; see the members' logs for details",
  ],
} as const satisfies Record<Fault, readonly [Code, string]>;

/** Returns the gRPC status for an error, or undefined if the error is a bug rather than an expected outcome. */
export function statusOf(error: unknown): Status | undefined {
  if (error instanceof DomainError) {
    const [code, message] = faultStatus[error.fault];
    return { code, message: error.detail === undefined ? message : `${message} ${error.detail}` };
  }
  if (error instanceof RpcError) return { code: error.code, message: error.message };
  return undefined;
}

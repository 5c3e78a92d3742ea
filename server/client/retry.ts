import { faultStatus } from "../lib/rpc/fault-status.ts";
import { Code, type RpcError } from "../lib/rpc/status.ts";

/** Read-only methods, which are always safe to retry. Txn counts as a write, whatever it contains. */
const READ_METHODS = new Set([
  "/etcdserverpb.KV/Range",
  "/etcdserverpb.Lease/LeaseTimeToLive",
  "/etcdserverpb.Lease/LeaseLeases",
  "/etcdserverpb.Cluster/MemberList",
  "/etcdserverpb.Maintenance/Status",
  "/etcdserverpb.Maintenance/Hash",
  "/etcdserverpb.Maintenance/HashKV",
  "/kvorum.v1.Activity/Report",
]);

/** The error messages, from grpc-js or from this client, of a call that was never sent. */
const NEVER_SENT = /^(No connection established|Name resolution failed|Failed to connect)/;
/** The error with which a learner rejects a request that needs a voter. The request has had no effect. */
const REFUSED_BY_LEARNER = "rpc not supported for learner";

/**
 * Checks whether a method is read-only. If a member does not respond to such a call, the client may try the next member
 * before the deadline.
 */
export function isReadMethod(path: string): boolean {
  return READ_METHODS.has(path);
}

/** Checks whether an impaired member has refused a call. The call has had no effect. */
export function isImpairedRefusal({ message }: Error): boolean {
  return message.startsWith(faultStatus.impaired[1]);
}

/**
 * Checks whether a failed call may be retried on another endpoint. A write is retried only if it cannot have taken
 * effect.
 */
export function mayRetry(path: string, error: RpcError, hasTriedAllEndpoints: boolean): boolean {
  if (error.message.endsWith(REFUSED_BY_LEARNER)) return !hasTriedAllEndpoints;
  // etcd resets a stream whose deadline has passed, and that reset can arrive before the client's own timer fires.
  if (error.code === Code.DEADLINE_EXCEEDED || error.code === Code.CANCELED) return READ_METHODS.has(path);
  if (error.code !== Code.UNAVAILABLE) return false;
  return READ_METHODS.has(path) || NEVER_SENT.test(error.message) || isImpairedRefusal(error);
}

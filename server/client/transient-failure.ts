import { faultStatus } from "../lib/rpc/fault-status.ts";
import { Code, RpcError } from "../lib/rpc/status.ts";

/**
 * The codes with which calls fail when a member stops, is partitioned, or has no leader. A retry may succeed later or
 * on another member.
 */
const TRANSIENT_CODES: ReadonlySet<Code> = new Set([Code.UNAVAILABLE, Code.INTERNAL, Code.CANCELED, Code.ABORTED]);

/** Checks whether a retry may succeed after this error. Any other rejection by the server is final. */
export function isTransientFailure(error: unknown): boolean {
  return (
    error instanceof RpcError &&
    (TRANSIENT_CODES.has(error.code) || isTokenRejection(error) || isRateRefusal(error.message))
  );
}

/** Checks whether an error message or a watch's cancel reason reports a rate limit. The request has had no effect. */
export function isRateRefusal(message: string): boolean {
  return message.includes(faultStatus["rate-limited"][1]);
}

/** Checks whether an error message or a watch's cancel reason reports that a tenant has too many watches. */
export function isWatchLimitRefusal(message: string): boolean {
  return message.includes(faultStatus["too-many-watches"][1]);
}

/**
 * etcd's error messages for a rejected token, as opposed to a rejected user. Logging in again resolves these errors.
 */
const TOKEN_ERRORS = ["etcdserver: invalid auth token", "etcdserver: revision of auth store is old"];

/**
 * Checks whether an error or a message means that the auth token is invalid or has expired, or that users or roles have
 * changed since the login.
 */
export function isTokenRejection(failure: unknown): boolean {
  const text = failure instanceof RpcError ? failure.message : failure;
  return typeof text === "string" && TOKEN_ERRORS.some((message) => text.includes(message));
}

import type { KubeFault } from "./kube-error.ts";

/** The maximum number of attempts for one call. */
export const CALL_ATTEMPTS_MAX = 5;
/**
 * The longest Retry-After delay that a call waits for. With a longer delay the call fails instead, so that the work
 * queue can handle other keys in the meantime.
 */
export const RETRY_AFTER_MAX_MS = 10_000;
const BACKOFF_MIN_MS = 200;
const BACKOFF_MAX_MS = 5_000;

/** A call that failed. */
export interface FailedCall {
  readonly fault: KubeFault;
  /** Whether repeating the request has the same effect as sending it once. */
  readonly isIdempotent: boolean;
  /** The number of the failed attempt, starting at 1. */
  readonly attempt: number;
  /** The maximum number of attempts. It is capped at `CALL_ATTEMPTS_MAX`. */
  readonly attemptsMax: number;
}

/**
 * Returns the delay before the next attempt, or undefined if the call must not be retried. After a transient failure,
 * any request is retried if the server has certainly not executed it. One that the server may have executed is retried
 * only if it is idempotent. A rejected request is never retried.
 */
export function retryDelayMs(call: FailedCall, random: () => number): number | undefined {
  if (call.attempt >= Math.min(call.attemptsMax, CALL_ATTEMPTS_MAX) || !mayRetry(call)) return undefined;
  const retryAfterMs = "retryAfterMs" in call.fault ? (call.fault.retryAfterMs ?? 0) : 0;
  if (retryAfterMs > RETRY_AFTER_MAX_MS) return undefined;
  const ceilingMs = Math.min(BACKOFF_MAX_MS, BACKOFF_MIN_MS * 2 ** (call.attempt - 1));
  return retryAfterMs + ceilingMs * (0.5 + random() / 2);
}

function mayRetry({ fault, isIdempotent }: FailedCall): boolean {
  switch (fault.kind) {
    case "TooManyRequests":
      return true;
    case "Unavailable":
      // Retry-After means that the server has not processed the request (client-go: IsRetryableError).
      return isIdempotent || !fault.isSent || fault.retryAfterMs !== undefined;
    case "Timeout":
      return isIdempotent;
    case "NotFound":
    case "Conflict":
    case "AlreadyExists":
    case "Gone":
    case "Unauthorized":
    case "Forbidden":
    case "Invalid":
    case "NotLeader":
    case "Cancelled":
      return false;
  }
}

/**
 * The time and work that each scheduler may use in one event-loop iteration. Work is never interrupted, so a step that
 * starts within a limit may end beyond it.
 */

/** How a `WorkQueue` resumes its waiters. */
export interface QueueLimits {
  /** The most waiters that resume in one iteration. */
  readonly maxWaiters: number;
  /** Once the resumed waiters have used this much time, the rest wait for the next iteration. */
  readonly timeMs?: number;
  /** Serves the waiters' keys round-robin instead of in order of arrival. */
  readonly isFair?: boolean;
  /** Never resumes a canceled waiter. By default it resumes, so that it can release what it holds. */
  readonly dropsCancelled?: boolean;
}

/** Slices of long work, such as large reads and compaction. Ten such jobs delay an iteration no more than one does. */
export const SLICED_WORK: QueueLimits = { maxWaiters: 1 };

/** Steps of up to a millisecond. One is harmless, but sixty connections may each need one in the same iteration. */
export const SHORT_WORK: QueueLimits = { maxWaiters: 16, timeMs: 1 };

/**
 * TLS handshake steps of one listener, keyed by host. Each may cost a signature, which takes OpenSSL 2 to 20 ms and
 * costs the client nothing.
 */
export const HANDSHAKES: QueueLimits = { maxWaiters: 1, isFair: true, dropsCancelled: true };

/** Canceled waiters do not count against a queue's limit. One step removes at most this many. */
export const MAX_CANCELLED_WAITERS = 1000;

/** The time limit for processing the input of all HTTP/2 connections together. */
export const TOTAL_INPUT_MS = 15;
/** The time limit for processing the input of one HTTP/2 connection. */
export const CONNECTION_INPUT_MS = 3;

/** The time slice for applying committed entries. A longer slice would delay heartbeats and responses. */
export const APPLY_SLICE_MS = 4;

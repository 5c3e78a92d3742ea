/**
 * The time and work that each scheduler may use in one event-loop iteration. Work is never interrupted, so a step that
 * starts within a limit may end beyond it.
 */

/**
 * The limits and options with which a `WorkQueue` resumes its waiters, which are tasks that wait to run their next
 * step.
 */
export interface QueueLimits {
  /** The maximum number of waiters that resume in one iteration. */
  readonly maxWaiters: number;
  /** Once the resumed waiters have used this much time, the rest wait for the next iteration. */
  readonly timeMs?: number;
  /** Whether the queue groups its waiters by key and serves the keys round-robin, instead of in order of arrival. */
  readonly isFair?: boolean;
  /**
   * Whether a canceled waiter is dropped without being resumed. By default it is resumed, so that it can release its
   * resources.
   */
  readonly dropsCancelled?: boolean;
}

/**
 * The limits for long jobs, such as large reads and compaction. One slice runs per iteration, so ten such jobs delay an
 * iteration no more than one job does.
 */
export const SLICED_WORK: QueueLimits = { maxWaiters: 1 };

/**
 * The limits for steps of up to a millisecond. A single step is harmless, but sixty connections may each need a step in
 * the same iteration.
 */
export const SHORT_WORK: QueueLimits = { maxWaiters: 16, timeMs: 1 };

/**
 * The limits for each of a listener's two queues of TLS handshake steps, keyed by client host. A first step requires a
 * signature, which takes OpenSSL up to 20 ms and costs the client nothing.
 */
export const HANDSHAKES: QueueLimits = { maxWaiters: 1, isFair: true, dropsCancelled: true };

/**
 * The maximum number of canceled waiters that a queue removes in one step. Canceled waiters do not otherwise count
 * against the queue's limit.
 */
export const MAX_CANCELLED_WAITERS = 1000;

/** The time limit for processing the input of all HTTP/2 connections together. */
export const TOTAL_INPUT_MS = 15;
/** The time limit for processing the input of one HTTP/2 connection. */
export const CONNECTION_INPUT_MS = 3;
/** The turns for which a connection counts as new. They are enough for its settings, a login and its first streams. */
export const NEW_CONNECTION_TURNS = 16;
/** The time limit for writing the output of all HTTP/2 connections together. */
export const TOTAL_OUTPUT_MS = 15;
/** The additional time for the input of urgent streams, which are lease renewals, and again for their output. */
export const URGENT_MS = 10;
/** The least time that input and output each keep while connections are being set up (see `SetupShare`). */
export const MIN_SHARE_MS = 1;

/**
 * The batches of output that all HTTP/2 connections together may write beyond their first. One iteration of a busy member
 * can apply more than a batch of events, so a watcher that got only one would fall ever further behind.
 */
export const EXTRA_OUTPUT_BATCHES = 8;

/** The time slice for applying committed entries. A longer slice would delay heartbeats and responses. */
export const APPLY_SLICE_MS = 4;

/** The bounds of a background job's slices (see `BackgroundPace`). The smallest takes about half a millisecond. */
export const MIN_BACKGROUND_ROWS = 100;
export const MAX_BACKGROUND_ROWS = 1000;
/** The rate that the job maintains within those bounds. It is several times a saturated member's rate of updates. */
export const BACKGROUND_ROWS_PER_MS = 30;
/** The pause between two slices while requests arrive. Most requests finish within it. */
export const BACKGROUND_PAUSE_MS = 2;
/** After this time without a request, the job uses its largest slices. */
export const BACKGROUND_IDLE_MS = 100;

/** A rate limit saves up its unused amount for at most this long, which allows a burst. */
export const RATE_BURST_SECONDS = 1;
/**
 * The maximum time that a request waits for its rate limits. It is below the 5 seconds after which etcdctl and our own
 * client time out, so that their users see the reason.
 */
export const MAX_RATE_WAIT_MS = 4000;
/** The maximum number of requests in one queue of a rate limit. */
export const MAX_RATE_WAITERS = 1000;
/** The maximum number of waiters that one queue of a rate limit resumes in one iteration. */
export const MAX_RESUMED_RATE_WAITERS = 32;

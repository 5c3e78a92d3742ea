import type { Clock, Timer } from "./clock.ts";
import { TokenBucket } from "./token-bucket.ts";

/** The backoff after a key's first failure. It doubles with each further failure. */
const BACKOFF_MIN_MS = 100;
const BACKOFF_MAX_MS = 60_000;
/** The rate limit for the retries of all keys together, so that retries do not make an outage worse. */
const RETRY_RATE_LIMIT = { burst: 100, perSecond: 10 } as const;
/**
 * The maximum number of waiting keys, and of delayed keys. It far exceeds the number of objects that one operator
 * manages. A key beyond the limit is dropped, and the next resync adds it again.
 */
const KEYS_MAX = 100_000;
/** The longest delay that Node's timers support. They treat a longer delay as one millisecond. */
const DELAY_MAX_MS = 2 ** 31 - 1;

/** The result of handling a key without an error. `requeueAfterMs` asks to handle it again after that delay. */
export interface WorkResult {
  readonly requeueAfterMs?: number;
}

/** Receives a queue's activity, for metrics. */
export interface QueueObserver {
  added(): void;
  /** Called with the number of waiting keys whenever it changes. Delayed keys do not count. */
  depth(keys: number): void;
  started(waitedMs: number): void;
  finished(workedMs: number, result: "success" | "requeued" | "error"): void;
  retried(): void;
}

/** The handler, limits and dependencies of a work queue. */
export interface WorkQueueOptions {
  /** Handles one key. If it throws, the key is retried with exponential backoff. */
  readonly work: (key: string, signal: AbortSignal) => Promise<WorkResult | undefined>;
  /** How many keys are handled concurrently. One key is never handled by two workers at once. */
  readonly concurrency: number;
  readonly clock: Clock;
  readonly random: () => number;
  /** Called for each failure, with the number of consecutive failures and the delay before the retry. */
  readonly onError: (key: string, error: unknown, failures: number, retryMs: number) => void;
  /** Returns the retry delay that an error specifies, if any. The queue waits at least that long. */
  readonly retryAfterDelayMs?: (error: unknown) => number | undefined;
  readonly observer?: QueueObserver;
}

/**
 * A queue of keys to reconcile.
 * - A key is queued at most once, however often it is added.
 * - One worker at a time handles a key. If the key is added meanwhile, it is handled again afterwards.
 * - If handling fails, the key is retried with exponential backoff.
 * - No key is handled before `start`.
 */
export class WorkQueue {
  readonly #options: WorkQueueOptions;
  readonly #retryLimiter: TokenBucket;
  readonly #waiting = new Map<string, { readonly sinceMs: number }>();
  readonly #running = new Map<string, { isDirty: boolean }>();
  readonly #delayed = new Map<string, { readonly dueMs: number; readonly timer: Timer }>();
  readonly #failures = new Map<string, number>();
  readonly #abort = new AbortController();
  readonly #idle = Promise.withResolvers<void>();
  #state: "created" | "started" | "stopped" = "created";

  constructor(options: WorkQueueOptions) {
    this.#options = options;
    this.#retryLimiter = new TokenBucket(RETRY_RATE_LIMIT, options.clock.monotonicMs());
  }

  /** Queues the key. */
  add(key: string): void {
    if (this.#state === "stopped") return;
    const running = this.#running.get(key);
    if (running) {
      running.isDirty = true;
    } else if (!this.#waiting.has(key) && this.#waiting.size < KEYS_MAX) {
      this.#waiting.set(key, { sinceMs: this.#options.clock.monotonicMs() });
      this.#options.observer?.added();
      this.#dispatch();
    }
  }

  /** Queues the key after a delay. If the key has several delays, the earliest wins, so none is served late. */
  addAfter(key: string, delayMs: number): void {
    if (this.#state === "stopped") return;
    const dueMs = this.#options.clock.monotonicMs() + delayMs;
    const existing = this.#delayed.get(key);
    if (existing && existing.dueMs <= dueMs) return;
    existing?.timer.cancel();
    if (!existing && this.#delayed.size >= KEYS_MAX) return;
    const timer = this.#options.clock.after(Math.min(delayMs, DELAY_MAX_MS), () => {
      this.#delayed.delete(key);
      this.add(key);
    });
    this.#delayed.set(key, { dueMs, timer });
  }

  /** Starts handling keys. */
  start(): void {
    if (this.#state !== "created") return;
    this.#state = "started";
    this.#dispatch();
  }

  /**
   * Stops accepting keys, and resolves when the running handlers have finished. Their signal is aborted after
   * `graceMs`, or immediately if `graceMs` is 0.
   */
  async stop(graceMs: number): Promise<void> {
    this.#state = "stopped";
    this.#waiting.clear();
    this.#options.observer?.depth(0);
    for (const { timer } of this.#delayed.values()) timer.cancel();
    this.#delayed.clear();
    if (this.#running.size === 0) return;
    if (graceMs === 0) this.#abort.abort();
    const timer = this.#options.clock.after(graceMs, () => this.#abort.abort());
    await this.#idle.promise;
    timer.cancel();
  }

  #dispatch(): void {
    for (const [key, { sinceMs }] of this.#waiting) {
      if (this.#state !== "started" || this.#running.size >= this.#options.concurrency) break;
      this.#waiting.delete(key);
      this.#options.observer?.started(this.#options.clock.monotonicMs() - sinceMs);
      this.#running.set(key, { isDirty: false });
      void this.#handle(key);
    }
    this.#options.observer?.depth(this.#waiting.size);
  }

  async #handle(key: string): Promise<void> {
    const { work, clock, observer } = this.#options;
    const startMs = clock.monotonicMs();
    const finished = (result: "success" | "requeued" | "error"): void =>
      observer?.finished(clock.monotonicMs() - startMs, result);
    try {
      const result = await work(key, this.#abort.signal);
      this.#failures.delete(key);
      finished(result?.requeueAfterMs === undefined ? "success" : "requeued");
      if (result?.requeueAfterMs !== undefined) this.addAfter(key, result.requeueAfterMs);
    } catch (error) {
      finished("error");
      this.#scheduleRetry(key, error);
    }
    this.#finish(key);
  }

  #scheduleRetry(key: string, error: unknown): void {
    if (this.#state === "stopped") return;
    const { clock, random, onError, retryAfterDelayMs, observer } = this.#options;
    const failures = (this.#failures.get(key) ?? 0) + 1;
    this.#failures.set(key, failures);
    const backoffMs = Math.min(BACKOFF_MAX_MS, BACKOFF_MIN_MS * 2 ** (failures - 1)) * (0.75 + random() / 4);
    const retryMs = Math.max(
      backoffMs,
      this.#retryLimiter.reserve(clock.monotonicMs()),
      retryAfterDelayMs?.(error) ?? 0,
    );
    observer?.retried();
    onError(key, error, failures, retryMs);
    this.addAfter(key, retryMs);
  }

  #finish(key: string): void {
    const isDirty = this.#running.get(key)?.isDirty ?? false;
    this.#running.delete(key);
    if (isDirty) this.add(key);
    this.#dispatch();
    if (this.#state === "stopped" && this.#running.size === 0) this.#idle.resolve();
  }
}

/** How often the clock checks whether this process is running. */
const POLL_INTERVAL_MS = 10;
/** The minimum delay of a poll that counts as a pause. A shorter delay means that the process is only busy. */
const MIN_PAUSE_MS = 100;

/**
 * A clock that excludes the time during which this process is paused, for example because the host suspends its machine
 * or something blocks it. A harness uses it to measure how long a cluster was unavailable, because a paused harness
 * neither sends requests nor receives responses.
 */
export class AwakeClock {
  readonly #now: () => number;
  #lastMs: number;
  #pausedMs = 0;
  #pollTimer: NodeJS.Timeout | undefined;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
    this.#lastMs = now();
  }

  /** Starts polling. Pauses are detected only after this call. */
  start(): void {
    this.#lastMs = this.#now();
    this.#pollTimer = setInterval(() => this.nowMs(), POLL_INTERVAL_MS).unref();
  }

  stop(): void {
    clearInterval(this.#pollTimer);
    this.#pollTimer = undefined;
  }

  /** Returns the time in milliseconds. The value is comparable only with other values from this clock. */
  nowMs(): number {
    const nowMs = this.#now();
    const lateMs = nowMs - this.#lastMs - POLL_INTERVAL_MS;
    if (this.#pollTimer && lateMs >= MIN_PAUSE_MS) this.#pausedMs += lateMs;
    this.#lastMs = nowMs;
    return nowMs - this.#pausedMs;
  }
}

/** How often it is looked whether this process runs. */
const POLL_INTERVAL_MS = 10;
/** Who is late by less is merely busy. */
const MIN_PAUSE_MS = 100;

/**
 * A clock that stands while this process does: when its machine is paused by a host, or when something else blocks it. A
 * harness that measures how long a cluster did not answer measures with this one, for neither asks nor hears while it stands.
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

  /** Looks from now on; until then nothing is known of standstills. */
  start(): void {
    this.#lastMs = this.#now();
    this.#pollTimer = setInterval(() => this.nowMs(), POLL_INTERVAL_MS).unref();
  }

  stop(): void {
    clearInterval(this.#pollTimer);
    this.#pollTimer = undefined;
  }

  /** Milliseconds, to be compared with its own only. */
  nowMs(): number {
    const nowMs = this.#now();
    const lateMs = nowMs - this.#lastMs - POLL_INTERVAL_MS;
    if (this.#pollTimer && lateMs >= MIN_PAUSE_MS) this.#pausedMs += lateMs;
    this.#lastMs = nowMs;
    return nowMs - this.#pausedMs;
  }
}

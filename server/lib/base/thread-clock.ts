/** Readings that are closer than this assume that the thread has not slept, which saves a call into Node. */
const MIN_SLEEP_MS = 0.1;
/** The last stretch of work of at least this length is remembered after the thread has slept again. */
const LONG_STRETCH_MS = 10;
const MAX_UNCLAIMED_MS = 2;

/**
 * A clock that also knows when the main thread was at work. A result that arrives meanwhile, such as the end of a sync,
 * has to wait for the thread. That time must not count as a wait for the disk or the peers.
 */
export class ThreadClock {
  /** The time of the last reading. */
  nowMs = 0;
  readonly #readNowMs: () => number;
  readonly readIdleMs: () => number;
  #idleMs = 0;
  #awakeSinceMs = 0;
  #stretchStartMs = 0;
  #stretchEndMs = 0;
  #unclaimedMs = 0;

  /** `readIdleMs` returns the total time for which the thread has slept. */
  constructor(readNowMs: () => number, readIdleMs: () => number = () => 0) {
    this.#readNowMs = readNowMs;
    this.readIdleMs = readIdleMs;
  }

  read(): number {
    const previousMs = this.nowMs;
    this.nowMs = this.#readNowMs();
    this.#unclaimedMs += this.nowMs - previousMs;
    if (this.nowMs - previousMs >= MIN_SLEEP_MS) this.#noteSleep(previousMs);
    return this.nowMs;
  }

  /** Returns how much of the time from `startMs` to the last reading the thread has worked without a break. */
  busyMsSince(startMs: number): number {
    const stretchMs = Math.max(0, this.#stretchEndMs - Math.max(startMs, this.#stretchStartMs));
    return stretchMs + this.nowMs - Math.max(startMs, this.#awakeSinceMs);
  }

  /** Returns up to `maxMs` of the thread's recent work that no call has claimed. The calls of one batch share that work. */
  claimMs(maxMs: number): number {
    const claimedMs = Math.max(0, Math.min(this.#unclaimedMs, maxMs));
    this.#unclaimedMs = Math.min(this.#unclaimedMs - claimedMs, MAX_UNCLAIMED_MS);
    return claimedMs;
  }

  /** Node does not say when the thread slept, so the clock assumes that it did so right after the previous reading. */
  #noteSleep(previousMs: number): void {
    const sleptMs = this.readIdleMs() - this.#idleMs;
    if (sleptMs <= 0) return;
    this.#idleMs += sleptMs;
    this.#unclaimedMs -= sleptMs;
    if (previousMs - this.#awakeSinceMs >= LONG_STRETCH_MS) {
      this.#stretchStartMs = this.#awakeSinceMs;
      this.#stretchEndMs = previousMs;
    }
    this.#awakeSinceMs = Math.min(this.nowMs, previousMs + sleptMs);
  }
}

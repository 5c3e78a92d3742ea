import type { ThreadClock } from "./thread-clock.ts";

/** Operations that end within this time of each other count as one, because they have shared a sync. */
const SHARED_END_MS = 1;

/** Times I/O for which many calls wait together, such as the appends to the WAL. */
export class IoLatency {
  count = 0;
  /** The duration of all finished operations, without the time in which their results waited for the thread. */
  totalMs = 0;
  readonly #clock: ThreadClock;
  #pending = 0;
  #pendingSinceMs = 0;
  #lastStartMs = 0;
  #lastEndMs = 0;

  constructor(clock: ThreadClock) {
    this.#clock = clock;
  }

  /** How long operations have been pending without any of them ending, as of the clock's last reading. */
  get stalledMs(): number {
    return this.#pending > 0 ? this.#clock.nowMs - this.#pendingSinceMs : 0;
  }

  watch(operation: Promise<unknown>): void {
    const startMs = this.#clock.read();
    if (this.#pending++ === 0) this.#pendingSinceMs = startMs;
    const end = (): void => this.#end(startMs);
    operation.then(end, end);
  }

  /** Returns how long this I/O may have delayed a call that has waited since `startMs`. */
  delayMsSince(startMs: number): number {
    const finishedMs = this.#lastEndMs - Math.max(startMs, this.#lastStartMs);
    return Math.max(finishedMs, Math.min(this.stalledMs, this.#clock.nowMs - startMs));
  }

  #end(startMs: number): void {
    const endMs = this.#clock.read();
    this.count++;
    this.totalMs += endMs - startMs - this.#clock.busyMsSince(startMs);
    if (endMs - this.#lastEndMs >= SHARED_END_MS || startMs > this.#lastEndMs) this.#lastStartMs = startMs;
    this.#lastEndMs = endMs;
    this.#pending--;
    this.#pendingSinceMs = endMs;
  }
}

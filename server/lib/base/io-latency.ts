import type { ThreadClock } from "./thread-clock.ts";

/** Operations that end within this time of each other count as one, because they have shared a sync. */
const SHARED_END_MS = 1;
/** A healthy disk has slow operations too, so a single one says something about the disk only from this duration. */
export const STALL_MS = 1000;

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

  /** The length of a stall that has not ended, or 0. A result that waits for the thread is no stall. */
  get stalledMs(): number {
    const waitedMs = this.#pendingMs - this.#clock.busyMsSince(this.#pendingSinceMs);
    return waitedMs < STALL_MS ? 0 : waitedMs;
  }

  /** How long operations have been pending without any of them ending, as of the clock's last reading. */
  get #pendingMs(): number {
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
    return Math.max(finishedMs, Math.min(this.#pendingMs, this.#clock.nowMs - startMs));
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

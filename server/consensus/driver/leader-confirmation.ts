import type { Index } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import { pause } from "../../lib/ports/pause.ts";
import type { Pause, PauseDetector } from "./pause-detector.ts";
import { ReadBarrier, type RequestReadIndex } from "./read-barrier.ts";

/**
 * A byte that precedes the request ID. It distinguishes these ReadIndex contexts from those of client reads, which
 * consist of the ID alone.
 */
const CONTEXT_PREFIX = 1;
/** The delay before a failed confirmation is retried. */
const RETRY_MS = 10;

export interface LeaderConfirmationOptions {
  readonly clock: Clock;
  readonly pauses: PauseDetector;
  readonly requestConfirmation: RequestReadIndex;
  readonly nextId: () => bigint;
  readonly electionTimeoutMs: number;
  readonly timeoutMs: number;
}

/**
 * Confirms the leader with a quorum, through a ReadIndex request of its own. It waits for no disk and for no entry to be
 * applied.
 *
 * After a pause of an election timeout, there may be a new leader, so a confirmation is overdue until one succeeds. A
 * shorter pause needs none. Under a CPU limit, such pauses follow each other faster than a quorum can respond.
 */
export class LeaderConfirmation {
  readonly #options: LeaderConfirmationOptions;
  readonly #barrier: ReadBarrier;
  readonly #listeners: ((sinceMs: number) => void)[] = [];
  /** The total time for which the monotonic clock has stopped. `#nowMs` includes it. */
  #suspendedMs = 0;
  /** The start of the latest confirmation that succeeded. No later leader had been elected by then. */
  #confirmedAtMs = -Infinity;
  /** The long pauses since the last confirmation. */
  #overdue: { readonly sinceMs: number; readonly longestPauseMs: number } | undefined;
  #isStopped = false;

  constructor(options: LeaderConfirmationOptions) {
    this.#options = options;
    this.#barrier = new ReadBarrier({
      ...options,
      applied: undefined,
      requestReadIndex: (id) => options.requestConfirmation(Uint8Array.of(CONTEXT_PREFIX, ...id)),
    });
    options.pauses.onPause(this.#onPause);
  }

  /** Whether the process has paused for an election timeout, and no quorum has confirmed the leader since. */
  get isOverdue(): boolean {
    return this.pauseMs > 0;
  }

  /** The length of the longest pause for which a confirmation is overdue, or 0. */
  get pauseMs(): number {
    this.#options.pauses.check();
    return this.#overdue?.longestPauseMs ?? 0;
  }

  /** The time since the start of the latest confirmation that succeeded. */
  get ageMs(): number {
    return this.#nowMs() - this.#confirmedAtMs;
  }

  /** Resolves when a quorum has confirmed the leader, at some moment after this call. */
  async confirm(): Promise<void> {
    const startMs = this.#nowMs();
    await this.#barrier.wait();
    this.#confirmedAtMs = Math.max(this.#confirmedAtMs, startMs);
  }

  /** Registers a listener for the end of `isOverdue`. It receives the monotonic time at which the first pause began. */
  onRecovered(listener: (sinceMs: number) => void): void {
    this.#listeners.push(listener);
  }

  /** Handles a ReadIndex result. Returns false if it belongs to another caller's request. */
  onReadState(context: Uint8Array, index: Index): boolean {
    if (context.length !== 9 || context[0] !== CONTEXT_PREFIX) return false;
    this.#barrier.onReadState(context.subarray(1), index);
    return true;
  }

  onLeaderChanged(): void {
    this.#barrier.onLeaderChanged();
  }

  stop(): void {
    this.#isStopped = true;
    this.#barrier.fail("stopped");
  }

  #nowMs(): number {
    this.#options.pauses.check();
    return this.#options.clock.monotonicMs() + this.#suspendedMs;
  }

  readonly #onPause = ({ lengthMs, monotonicMs }: Pause): void => {
    this.#suspendedMs += lengthMs - monotonicMs;
    if (lengthMs < this.#options.electionTimeoutMs) return;
    const previous = this.#overdue;
    const sinceMs = previous?.sinceMs ?? this.#options.clock.monotonicMs() - monotonicMs;
    this.#overdue = { sinceMs, longestPauseMs: Math.max(previous?.longestPauseMs ?? 0, lengthMs) };
    if (!previous) void this.#recover(sinceMs);
  };

  async #recover(sinceMs: number): Promise<void> {
    while (!this.#isStopped) {
      const overdue = this.#overdue;
      try {
        await this.confirm();
      } catch {
        await pause(this.#options.clock, RETRY_MS);
        continue;
      }
      // A confirmation that started before the latest pause does not count.
      if (overdue !== this.#overdue) continue;
      this.#overdue = undefined;
      for (const listener of this.#listeners) listener(sinceMs);
      return;
    }
  }
}

import type { Clock } from "../ports/clock.ts";
import { pause } from "../ports/pause.ts";

/** A gap of more than this many ticks between two checks counts as a process pause, as in etcd's isActive. */
const PAUSE_THRESHOLD_TICKS = 3;
/** The delay before a failed confirmation is retried. */
const RETRY_MS = 10;

export interface PauseDetectorOptions {
  readonly clock: Clock;
  readonly tickMs: number;
  /** Resolves when a quorum has confirmed the leader. */
  readonly confirmLeader: () => Promise<void>;
  /** Called with the length of a detected pause, before the process has read any input that arrived during it. */
  readonly onPause: (pauseMs: number) => void;
  /**
   * Called when a quorum has confirmed the leader again. `sinceMs` is the monotonic time from which it was unconfirmed.
   */
  readonly onLeaderConfirmed: (sinceMs: number) => void;
}

/**
 * Detects process pauses, and postpones timed work until a quorum has confirmed the leader again.
 *
 * After a pause, such as a suspended machine or a long garbage collection, a member may have lost leadership without
 * knowing it, and lease renewals, heartbeats and votes wait unread in its sockets. Likewise, a new leader does not know
 * yet what its predecessors committed. Code that acts on a deadline must therefore check `isCurrent` first.
 */
export class PauseDetector {
  readonly #options: PauseDetectorOptions;
  #lastCheckMs: number;
  #lastCheckUnixMs: number;
  #suspendedMs: number;
  /** The time since which the leader has been unconfirmed, or undefined if this member is current. */
  #unconfirmedSinceMs: number | undefined;
  #longestPauseMs = 0;
  /**
   * Counts the calls of `requireConfirmation`, so that a confirmation that started before the latest call does not
   * count.
   */
  #generation = 0;
  #isStopped = false;

  constructor(options: PauseDetectorOptions) {
    this.#options = options;
    this.#lastCheckMs = options.clock.monotonicMs();
    this.#lastCheckUnixMs = options.clock.unixMs();
    this.#suspendedMs = options.clock.suspendedMs();
  }

  /** Whether this member may act on deadlines. */
  get isLeaderConfirmed(): boolean {
    this.check();
    return this.#unconfirmedSinceMs === undefined;
  }

  /** Checks whether the process was paused. Call it on every tick, and before comparing two times. */
  check(): void {
    const { clock, tickMs, onPause } = this.#options;
    const [nowMs, unixMs] = [clock.monotonicMs(), clock.unixMs()];
    const previousMs = this.#lastCheckMs;
    const thresholdMs = PAUSE_THRESHOLD_TICKS * tickMs;
    const isWallClockAhead = unixMs - this.#lastCheckUnixMs - (nowMs - previousMs) > thresholdMs;
    const elapsedMs = nowMs - previousMs + (isWallClockAhead ? this.#newlySuspendedMs() : 0);
    this.#lastCheckMs = nowMs;
    this.#lastCheckUnixMs = unixMs;
    if (elapsedMs <= thresholdMs) return;
    this.#longestPauseMs = Math.max(this.#longestPauseMs, elapsedMs);
    this.requireConfirmation(previousMs);
    onPause(nowMs - previousMs);
  }

  /**
   * Returns how long the machine was suspended since the last call. Call it when the wall clock has run ahead of the
   * monotonic clock. That happens during a suspension, which stops the monotonic clock, but also when the wall clock is
   * set.
   */
  #newlySuspendedMs(): number {
    const previousMs = this.#suspendedMs;
    this.#suspendedMs = this.#options.clock.suspendedMs();
    return this.#suspendedMs - previousMs;
  }

  /** The length of the longest pause since a quorum last confirmed the leader, or 0 if there was none. */
  get pauseMs(): number {
    return this.isLeaderConfirmed ? 0 : this.#longestPauseMs;
  }

  /** Marks this member as not current from `sinceMs` on, until a quorum confirms the leader. */
  requireConfirmation(sinceMs = this.#options.clock.monotonicMs()): void {
    const isConfirming = this.#unconfirmedSinceMs !== undefined;
    this.#unconfirmedSinceMs ??= sinceMs;
    this.#generation++;
    if (!isConfirming) void this.#confirm();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #confirm(): Promise<void> {
    const { clock, confirmLeader, onLeaderConfirmed } = this.#options;
    while (!this.#isStopped) {
      const generation = this.#generation;
      const isConfirmed = await confirmLeader().then(
        () => true,
        () => false,
      );
      if (isConfirmed && generation === this.#generation) break;
      if (!isConfirmed) await pause(clock, RETRY_MS);
    }
    const sinceMs = this.#unconfirmedSinceMs;
    this.#unconfirmedSinceMs = undefined;
    this.#longestPauseMs = 0;
    if (!this.#isStopped && sinceMs !== undefined) onLeaderConfirmed(sinceMs);
  }
}

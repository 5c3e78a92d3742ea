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
  /**
   * Called when a pause is detected, before the process has read any input that arrived during the pause. `pauseMs` is
   * the time since the previous check on the monotonic clock.
   */
  readonly onPause: (pauseMs: number) => void;
  /**
   * Called when a quorum has confirmed the leader again. `sinceMs` is the monotonic time since which the leader had
   * been unconfirmed.
   */
  readonly onLeaderConfirmed: (sinceMs: number) => void;
}

/**
 * Detects process pauses, and postpones timed work until a quorum has confirmed the leader again.
 *
 * After a pause, such as a suspended machine or a long garbage collection, a member may have lost leadership without
 * knowing it. Lease renewals, heartbeats and votes may also be waiting unread in its sockets. Likewise, a new leader
 * does not know yet what its predecessors committed. Code that acts on a deadline must therefore check
 * `isLeaderConfirmed` first.
 */
export class PauseDetector {
  readonly #options: PauseDetectorOptions;
  #lastCheckMs: number;
  #lastCheckUnixMs: number;
  #suspendedMs: number;
  /** The time since which the leader has been unconfirmed, or undefined if no confirmation is pending. */
  #unconfirmedSinceMs: number | undefined;
  #longestPauseMs = 0;
  /**
   * The number of calls to `requireConfirmation`. It is used to ignore a confirmation that started before the latest
   * call.
   */
  #generation = 0;
  #isStopped = false;

  constructor(options: PauseDetectorOptions) {
    this.#options = options;
    this.#lastCheckMs = options.clock.monotonicMs();
    this.#lastCheckUnixMs = options.clock.unixMs();
    this.#suspendedMs = options.clock.suspendedMs();
  }

  /** Whether no confirmation of the leader is pending, so that this member may act on deadlines. */
  get isLeaderConfirmed(): boolean {
    this.check();
    return this.#unconfirmedSinceMs === undefined;
  }

  /** Checks whether the process was paused. Call it on every tick, and before acting on elapsed time. */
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

  /** Treats the leader as unconfirmed from `sinceMs` on, until a quorum confirms it. */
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

import type { Clock } from "../ports/clock.ts";
import { pause } from "../ports/pause.ts";

/** A process that has not looked at its clock for so many ticks has stood still (etcd's isActive). */
const PAUSE_THRESHOLD_TICKS = 3;
/** How soon the cluster is asked again. */
const RETRY_MS = 10;

export interface PauseDetectorOptions {
  readonly clock: Clock;
  readonly tickMs: number;
  /** Resolves when a quorum has confirmed who leads, and this member has applied what was committed by then. */
  readonly confirmLeader: () => Promise<void>;
  /** The process has stood still for so long, and has read nothing yet of what came meanwhile. */
  readonly onPause: (pauseMs: number) => void;
  /** It has heard from the cluster again, for the first time since a moment (monotonic ms). */
  readonly onCurrent: (sinceMs: number) => void;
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
  /** Since when nothing certain is known; undefined: this member is current. */
  #unconfirmedSinceMs: number | undefined;
  #pauseMs = 0;
  /** Counts the reasons to doubt: an answer to an earlier one does not settle a later one. */
  #generation = 0;
  #isStopped = false;

  constructor(options: PauseDetectorOptions) {
    this.#options = options;
    this.#lastCheckMs = options.clock.monotonicMs();
    this.#lastCheckUnixMs = options.clock.unixMs();
    this.#suspendedMs = options.clock.suspendedMs();
  }

  /** Whether this member may act on what is due. */
  get isCurrent(): boolean {
    this.check();
    return this.#unconfirmedSinceMs === undefined;
  }

  /** Looks whether the process has stood still. To be called at every tick, and before a time is compared with another. */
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
    this.#pauseMs = Math.max(this.#pauseMs, elapsedMs);
    this.requireConfirmation(previousMs);
    onPause(nowMs - previousMs);
  }

  /** The monotonic clock of a suspended machine stands as well, and the calendar may have been set: to be asked when they differ. */
  #newlySuspendedMs(): number {
    const previousMs = this.#suspendedMs;
    this.#suspendedMs = this.#options.clock.suspendedMs();
    return this.#suspendedMs - previousMs;
  }

  /** How long the standstill was that this member has not got over yet; 0: there is none. */
  get pauseMs(): number {
    return this.isCurrent ? 0 : this.#pauseMs;
  }

  /** Nothing is certain any more, since a moment or from now on, until the cluster has been heard. */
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
    const { clock, confirmLeader, onCurrent } = this.#options;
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
    this.#pauseMs = 0;
    if (!this.#isStopped && sinceMs !== undefined) onCurrent(sinceMs);
  }
}

import type { Clock } from "../ports/clock.ts";
import { pause } from "../ports/pause.ts";

/** A process that has not looked at its clock for so many ticks has stood still (etcd's isActive). */
const STANDSTILL_TICKS = 3;
/** How soon the cluster is asked again. */
const RETRY_MS = 10;

export interface PauseDetectorOptions {
  readonly clock: Clock;
  readonly tickMs: number;
  /** Resolves when a quorum has confirmed who leads, and this member has applied what was committed by then. */
  readonly hearCluster: () => Promise<void>;
  /** The process has stood still for so long, and has read nothing yet of what came meanwhile. */
  readonly onStandstill: (stoodMs: number) => void;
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
  #lookedMs: number;
  #lookedUnixMs: number;
  #suspendedMs: number;
  /** Since when nothing certain is known; undefined: this member is current. */
  #doubtSinceMs: number | undefined;
  #stoodMs = 0;
  /** Counts the reasons to doubt: an answer to an earlier one does not settle a later one. */
  #doubts = 0;
  #isStopped = false;

  constructor(options: PauseDetectorOptions) {
    this.#options = options;
    this.#lookedMs = options.clock.monotonicMs();
    this.#lookedUnixMs = options.clock.unixMs();
    this.#suspendedMs = options.clock.suspendedMs();
  }

  /** Whether this member may act on what is due. */
  get isCurrent(): boolean {
    this.look();
    return this.#doubtSinceMs === undefined;
  }

  /** Looks whether the process has stood still. To be called at every tick, and before a time is compared with another. */
  look(): void {
    const { clock, tickMs, onStandstill } = this.#options;
    const [nowMs, unixMs] = [clock.monotonicMs(), clock.unixMs()];
    const beforeMs = this.#lookedMs;
    const leastMs = STANDSTILL_TICKS * tickMs;
    const isCalendarAhead = unixMs - this.#lookedUnixMs - (nowMs - beforeMs) > leastMs;
    const passedMs = nowMs - beforeMs + (isCalendarAhead ? this.#newlySuspendedMs() : 0);
    this.#lookedMs = nowMs;
    this.#lookedUnixMs = unixMs;
    if (passedMs <= leastMs) return;
    this.#stoodMs = Math.max(this.#stoodMs, passedMs);
    this.doubt(beforeMs);
    onStandstill(nowMs - beforeMs);
  }

  /** The monotonic clock of a suspended machine stands as well, and the calendar may have been set: to be asked when they differ. */
  #newlySuspendedMs(): number {
    const beforeMs = this.#suspendedMs;
    this.#suspendedMs = this.#options.clock.suspendedMs();
    return this.#suspendedMs - beforeMs;
  }

  /** How long the standstill was that this member has not got over yet; 0: there is none. */
  get stoodMs(): number {
    return this.isCurrent ? 0 : this.#stoodMs;
  }

  /** Nothing is certain any more, since a moment or from now on, until the cluster has been heard. */
  doubt(sinceMs = this.#options.clock.monotonicMs()): void {
    const isHearing = this.#doubtSinceMs !== undefined;
    this.#doubtSinceMs ??= sinceMs;
    this.#doubts++;
    if (!isHearing) void this.#hear();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #hear(): Promise<void> {
    const { clock, hearCluster, onCurrent } = this.#options;
    while (!this.#isStopped) {
      const doubts = this.#doubts;
      const hasHeard = await hearCluster().then(
        () => true,
        () => false,
      );
      if (hasHeard && doubts === this.#doubts) break;
      if (!hasHeard) await pause(clock, RETRY_MS);
    }
    const sinceMs = this.#doubtSinceMs;
    this.#doubtSinceMs = undefined;
    this.#stoodMs = 0;
    if (!this.#isStopped && sinceMs !== undefined) onCurrent(sinceMs);
  }
}

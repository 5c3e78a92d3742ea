import type { Clock } from "../../lib/ports/clock.ts";

/** A gap of more than this many ticks between two checks counts as a process pause, as in etcd's isActive. */
const PAUSE_THRESHOLD_TICKS = 3;

/** A period in which the process did not run, such as a long garbage collection or a suspension of its machine. */
export interface Pause {
  readonly lengthMs: number;
  /** The part of the pause that the monotonic clock has counted. That clock stops during a suspension. */
  readonly monotonicMs: number;
}

/** Detects process pauses. Heartbeats, votes and lease renewals may be waiting unread in the sockets after one. */
export class PauseDetector {
  readonly #clock: Clock;
  readonly #thresholdMs: number;
  readonly #listeners: ((pause: Pause) => void)[] = [];
  #lastCheckMs: number;
  #lastCheckUnixMs: number;
  #suspendedMs: number;

  constructor(clock: Clock, tickMs: number) {
    this.#clock = clock;
    this.#thresholdMs = PAUSE_THRESHOLD_TICKS * tickMs;
    this.#lastCheckMs = clock.monotonicMs();
    this.#lastCheckUnixMs = clock.unixMs();
    this.#suspendedMs = clock.suspendedMs();
  }

  /** Registers a listener, which is called before the process acts on any input that arrived during the pause. */
  onPause(listener: (pause: Pause) => void): void {
    this.#listeners.push(listener);
  }

  /** Checks whether the process was paused. Call it on every tick, and before acting on elapsed time. */
  check(): void {
    const nowMs = this.#clock.monotonicMs();
    const unixMs = this.#clock.unixMs();
    const monotonicMs = nowMs - this.#lastCheckMs;
    const isWallClockAhead = unixMs - this.#lastCheckUnixMs - monotonicMs > this.#thresholdMs;
    const lengthMs = monotonicMs + (isWallClockAhead ? this.#newlySuspendedMs() : 0);
    this.#lastCheckMs = nowMs;
    this.#lastCheckUnixMs = unixMs;
    if (lengthMs > this.#thresholdMs) for (const listener of this.#listeners) listener({ lengthMs, monotonicMs });
  }

  /**
   * Returns how long the machine was suspended since the last call. Call it when the wall clock has run ahead of the
   * monotonic clock. That happens during a suspension, which stops the monotonic clock, but also when the wall clock is
   * set.
   */
  #newlySuspendedMs(): number {
    const previousMs = this.#suspendedMs;
    this.#suspendedMs = this.#clock.suspendedMs();
    return this.#suspendedMs - previousMs;
  }
}

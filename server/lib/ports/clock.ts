/** A running timer. */
export interface Timer {
  cancel(): void;
}

export interface TimerOptions {
  /**
   * Lets the timer run up to 100 ms late, so that it can share a wake-up with others. If it repeats every 4 s or less
   * often, it may run 600 ms late. The mean period of a repeating timer stays exact.
   */
  readonly isRough?: boolean;
}

export const ROUGHLY: TimerOptions = { isRough: true };

/** Provides time, timers and event-loop scheduling. It is injected so that a simulation can control them. */
export interface Clock {
  /** Milliseconds on a monotonic clock of unspecified origin. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch. */
  unixMs(): number;
  /**
   * Returns the total milliseconds for which the machine has been suspended, accurate to 10 ms. Only differences
   * between two readings are meaningful.
   */
  suspendedMs(): number;
  after(delayMs: number, run: () => void, options?: TimerOptions): Timer;
  every(periodMs: number, run: () => void, options?: TimerOptions): Timer;
  /** Runs a callback after all input of the current event-loop iteration has been handled. */
  nextIteration(run: () => void): void;
}

/** The part of a clock that schedulers use. */
export type LoopClock = Pick<Clock, "monotonicMs" | "nextIteration">;

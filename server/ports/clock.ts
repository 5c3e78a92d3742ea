/** A running timer. */
export interface Timer {
  cancel(): void;
}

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
  after(delayMs: number, run: () => void): Timer;
  every(periodMs: number, run: () => void): Timer;
  /** Runs a callback after all input of the current event-loop iteration has been handled. */
  nextIteration(run: () => void): void;
}

/** The part of a clock that schedulers use. */
export type LoopClock = Pick<Clock, "monotonicMs" | "nextIteration">;

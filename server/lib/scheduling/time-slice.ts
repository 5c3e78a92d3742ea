import type { LoopClock } from "../ports/clock.ts";

/** Lets a loop run for a fixed time before it yields to the event loop. One instance serves one loop at a time. */
export class TimeSlice {
  readonly #clock: LoopClock;
  readonly #lengthMs: number;
  #startMs = 0;

  constructor(clock: LoopClock, lengthMs: number) {
    this.#clock = clock;
    this.#lengthMs = lengthMs;
  }

  start(): void {
    this.#startMs = this.#clock.monotonicMs();
  }

  get isOver(): boolean {
    return this.#clock.monotonicMs() - this.#startMs >= this.#lengthMs;
  }

  /** Yields to the event loop, and then starts a new slice. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.#clock.nextIteration(() => {
        this.start();
        resolve();
      });
    });
  }
}

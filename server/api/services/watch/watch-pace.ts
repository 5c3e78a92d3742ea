import { Fifo } from "../../../lib/base/fifo.ts";
import type { LoopClock } from "../../../lib/ports/clock.ts";

/** The work of all streams in one event-loop iteration. Checking or removing a watcher is one unit. */
const UNITS_PER_ITERATION = 800;

/**
 * Shares each event-loop iteration among a member's watch streams, for their requests and for their work on each
 * watcher. A limit for each stream would not do, because thousands of streams may open or end at once.
 *
 * A task waits for one step at a time, so the tasks that have a backlog are served round-robin.
 */
export class WatchPace {
  readonly #clock: LoopClock;
  readonly #waiting = new Fifo<{ readonly units: number; readonly resume: () => void }>();
  #usedUnits = 0;

  constructor(clock: LoopClock) {
    this.#clock = clock;
  }

  /** Call this before a step. Returns a promise to wait for, or undefined if the step may run now. */
  beforeStep(units: number): Promise<void> | undefined {
    if (this.#usedUnits < UNITS_PER_ITERATION) return this.#use(units);
    return new Promise((resume) => this.#waiting.push({ units, resume }));
  }

  #use(units: number): undefined {
    if (this.#usedUnits === 0) this.#clock.nextIteration(this.#onNextIteration);
    this.#usedUnits += units;
  }

  readonly #onNextIteration = (): void => {
    this.#usedUnits = 0;
    while (this.#usedUnits < UNITS_PER_ITERATION) {
      const waiter = this.#waiting.take();
      if (!waiter) return;
      this.#use(waiter.units);
      waiter.resume();
    }
  };
}

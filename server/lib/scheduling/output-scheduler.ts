import { Fifo } from "../base/fifo.ts";
import type { LoopClock } from "../ports/clock.ts";
import { EXTRA_OUTPUT_BATCHES, TOTAL_OUTPUT_MS, URGENT_MS } from "./limits.ts";
import type { SetupShare } from "./setup-share.ts";

/** A connection that has output to write. */
export interface WritingConnection {
  flushNow(): void;
}

/**
 * Writes the output of connections at the end of each event-loop iteration, within a time limit. One event can have
 * thousands of watchers, and writing to all of them at once would delay heartbeats. A connection that waits collects
 * more output for the same write.
 */
export class OutputScheduler {
  readonly #clock: LoopClock;
  readonly #setup: SetupShare;
  readonly #urgent = new Fifo<WritingConnection>();
  readonly #ordinary = new Fifo<WritingConnection>();
  #isScheduled = false;
  #usedExtraBatches = 0;

  constructor(clock: LoopClock, setup: SetupShare) {
    this.#clock = clock;
    this.#setup = setup;
  }

  /** Queues one call of the connection's `flushNow`. Urgent connections go first, and have their own time limit. */
  add(connection: WritingConnection, isUrgent: boolean): void {
    (isUrgent ? this.#urgent : this.#ordinary).push(connection);
    this.#schedule();
  }

  /** Uses up one of this iteration's extra batches. Returns false if none is left. */
  takeExtraBatch(): boolean {
    return this.#usedExtraBatches++ < EXTRA_OUTPUT_BATCHES;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.nextIteration(this.#onNextIteration);
  }

  readonly #onNextIteration = (): void => {
    // A connection that queues itself again waits for the next iteration.
    const ordinaryCount = this.#ordinary.length;
    this.#serve(this.#urgent, this.#urgent.length, URGENT_MS);
    this.#serve(this.#ordinary, ordinaryCount, this.#setup.limitMs(TOTAL_OUTPUT_MS));
    this.#usedExtraBatches = 0;
    this.#isScheduled = false;
    if (this.#urgent.length + this.#ordinary.length > 0) this.#schedule();
  };

  #serve(queue: Fifo<WritingConnection>, count: number, limitMs: number): void {
    if (count === 0) return;
    const deadlineMs = this.#clock.monotonicMs() + limitMs;
    let remaining = count;
    do queue.take()?.flushNow();
    while (--remaining > 0 && this.#clock.monotonicMs() < deadlineMs);
  }
}

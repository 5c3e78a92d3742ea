import type { LoopClock } from "../ports/clock.ts";
import { TOTAL_INPUT_MS } from "./limits.ts";

/** A connection that has unparsed input. */
export interface ScheduledConnection {
  /** Whether the connection used up its time limit the last time that it processed input. */
  readonly isExpensive: boolean;
  /** Called when the connection may process its input again. */
  readNow(): void;
}

/**
 * Shares the time of each event-loop iteration among connections, by measuring how long their input takes to process.
 * Counting frames would not work, because one frame may hold 3,000 requests, and one byte may complete a request of
 * 30,000 parts. Expensive connections wait behind all others.
 */
export class InputScheduler {
  readonly #clock: LoopClock;
  readonly #cheap = new Set<ScheduledConnection>();
  readonly #expensive = new Set<ScheduledConnection>();
  /**
   * The time at which input processing must stop in this iteration. Undefined until a connection reads in this
   * iteration.
   */
  #deadlineMs: number | undefined;

  constructor(clock: LoopClock) {
    this.#clock = clock;
  }

  /** Checks whether a connection may read now. If not, the connection must call `wait`. */
  hasTime(nowMs: number): boolean {
    if (this.#deadlineMs === undefined) {
      this.#deadlineMs = nowMs + TOTAL_INPUT_MS;
      this.#clock.nextIteration(this.#onNextIteration);
    }
    return nowMs < this.#deadlineMs;
  }

  wait(connection: ScheduledConnection): void {
    (connection.isExpensive ? this.#expensive : this.#cheap).add(connection);
  }

  readonly #onNextIteration = (): void => {
    this.#deadlineMs = undefined;
    if (this.#cheap.size + this.#expensive.size === 0) return;
    this.#serve(this.#cheap);
    this.#serve(this.#expensive);
  };

  /** Always serves the first connection, so that neither queue starves. Serves the others while there is time. */
  #serve(queue: Set<ScheduledConnection>): void {
    this.hasTime(this.#clock.monotonicMs());
    for (const connection of queue) {
      queue.delete(connection);
      connection.readNow();
      if (!this.hasTime(this.#clock.monotonicMs())) return;
    }
  }
}

import type { LoopClock } from "../ports/clock.ts";
import { TOTAL_INPUT_MS, URGENT_MS } from "./limits.ts";
import type { SetupShare } from "./setup-share.ts";

/** A connection that has unparsed input. */
export interface ScheduledConnection {
  /** Whether the connection used up its time limit the last time that it processed input. */
  readonly isExpensive: boolean;
  /** Whether the connection has had only a few turns. Its client may be returning to renew a lease. */
  readonly isNew: boolean;
  /** Called when the connection may process its input again. */
  readNow(): void;
  /** Called when the connection may process the input of its urgent streams, ahead of its turn. */
  readUrgentNow(): void;
}

/**
 * Shares the time of each event-loop iteration among connections, by measuring how long their input takes to process.
 * Counting frames would not work, because one frame may hold 3,000 requests, and one byte may complete a request of
 * 30,000 parts. New connections wait ahead of the others, and expensive ones behind. The input of urgent streams goes first, and has its own
 * time limit.
 */
export class InputScheduler {
  readonly #clock: LoopClock;
  readonly #setup: SetupShare;
  readonly #urgent = new Set<ScheduledConnection>();
  readonly #new = new Set<ScheduledConnection>();
  readonly #cheap = new Set<ScheduledConnection>();
  readonly #expensive = new Set<ScheduledConnection>();
  /**
   * The time at which input processing must stop in this iteration. Undefined until a connection reads in this
   * iteration.
   */
  #deadlineMs: number | undefined;

  constructor(clock: LoopClock, setup: SetupShare) {
    this.#clock = clock;
    this.#setup = setup;
  }

  /** Checks whether a connection may read now. If not, the connection must call `wait`. */
  hasTime(nowMs: number): boolean {
    if (this.#deadlineMs === undefined) {
      this.#deadlineMs = nowMs + this.#setup.limitMs(TOTAL_INPUT_MS);
      this.#clock.nextIteration(this.#onNextIteration);
    }
    return nowMs < this.#deadlineMs;
  }

  wait(connection: ScheduledConnection): void {
    if (connection.isExpensive) this.#expensive.add(connection);
    else (connection.isNew ? this.#new : this.#cheap).add(connection);
  }

  /** Queues a call of `readUrgentNow`. The connection keeps its place in the other queues. */
  waitUrgently(connection: ScheduledConnection): void {
    this.#urgent.add(connection);
    // This schedules the next iteration.
    this.hasTime(this.#clock.monotonicMs());
  }

  readonly #onNextIteration = (): void => {
    if (this.#urgent.size > 0) this.#serveUrgent();
    this.#deadlineMs = undefined;
    if (this.#urgent.size + this.#new.size + this.#cheap.size + this.#expensive.size === 0) return;
    this.#serve(this.#new);
    this.#serve(this.#cheap);
    this.#serve(this.#expensive);
  };

  #serveUrgent(): void {
    const deadlineMs = this.#clock.monotonicMs() + URGENT_MS;
    for (const connection of this.#urgent) {
      this.#urgent.delete(connection);
      connection.readUrgentNow();
      if (this.#clock.monotonicMs() >= deadlineMs) return;
    }
  }

  /** Always serves the first connection, so that no queue starves. Serves the others while there is time. */
  #serve(queue: Set<ScheduledConnection>): void {
    this.hasTime(this.#clock.monotonicMs());
    for (const connection of queue) {
      queue.delete(connection);
      connection.readNow();
      if (!this.hasTime(this.#clock.monotonicMs())) return;
    }
  }
}

import type { LoopClock } from "../ports/clock.ts";
import { ALL_INPUT_MS } from "./limits.ts";

/** A connection that has unparsed input. */
export interface InputOwner {
  /** Whether it used all of its time when it last read. */
  readonly isExpensive: boolean;
  /** Called when its wait is over. */
  readNow(): void;
}

/**
 * Divides each event-loop iteration among connections by the time that their input takes. Counting frames would not
 * work, because one frame may hold 3,000 requests, and one byte may complete a request of 30,000 parts. Expensive
 * connections wait behind all others.
 */
export class InputScheduler {
  readonly #clock: LoopClock;
  readonly #cheap = new Set<InputOwner>();
  readonly #expensive = new Set<InputOwner>();
  /** Undefined until a connection reads in this iteration. */
  #deadlineMs: number | undefined;

  constructor(clock: LoopClock) {
    this.#clock = clock;
  }

  /** Whether a connection may read now. If not, it must call `wait`. */
  hasTime(nowMs: number): boolean {
    if (this.#deadlineMs === undefined) {
      this.#deadlineMs = nowMs + ALL_INPUT_MS;
      this.#clock.nextIteration(this.#nextIteration);
    }
    return nowMs < this.#deadlineMs;
  }

  wait(owner: InputOwner): void {
    (owner.isExpensive ? this.#expensive : this.#cheap).add(owner);
  }

  readonly #nextIteration = (): void => {
    this.#deadlineMs = undefined;
    if (this.#cheap.size + this.#expensive.size === 0) return;
    this.#serve(this.#cheap);
    this.#serve(this.#expensive);
  };

  /** Always serves the first connection, so that neither queue starves. Serves the others while there is time. */
  #serve(queue: Set<InputOwner>): void {
    this.hasTime(this.#clock.monotonicMs());
    for (const owner of queue) {
      queue.delete(owner);
      owner.readNow();
      if (!this.hasTime(this.#clock.monotonicMs())) return;
    }
  }
}

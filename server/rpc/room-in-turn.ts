import { Fifo } from "../base/fifo.ts";

/** What all in one row may take of one turn of the event loop; whoever begins within it goes on to its end. */
const TURN_MS = 1;
/** The most that begin in one turn. */
const MAX_A_TURN = 16;

/**
 * A row for work that may take a millisecond. A request alone takes no longer than that, but sixty connections may bring one each
 * in the same turn of the event loop: then everybody else has theirs in between.
 */
export class TurnRow {
  readonly #waiting = new Fifo<() => void>();
  #steps = 0;
  #endsMs: number | undefined;

  /** Resolves when a turn has room, after all who asked before. */
  room(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (this.#steps === 0) this.#planSteps();
    });
  }

  /** Immediates that are set together run in one turn, and what each resolves is done before the next. */
  #planSteps(): void {
    this.#endsMs = undefined;
    this.#steps = Math.min(this.#waiting.length, MAX_A_TURN);
    for (let i = 0; i < this.#steps; i++) setImmediate(this.#step);
  }

  readonly #step = (): void => {
    this.#endsMs ??= performance.now() + TURN_MS;
    if (performance.now() < this.#endsMs) this.#waiting.take()?.();
    if (--this.#steps === 0 && this.#waiting.length > 0) this.#planSteps();
  };
}

const requests = new TurnRow();

/** Waits in the row that all requests share. */
export function roomInTurn(): Promise<void> {
  return requests.room();
}

/** What the input of all connections may take of one turn of the event loop; whoever begins within it has a whole share. */
export const TURN_MS = 15;
/** What that of one connection may take at a time. The frame at hand goes on to its end. */
export const SHARE_MS = 3;

/** A connection with input that has not been looked at. */
export interface InputOwner {
  /** Whether it used up its last share. */
  readonly isDear: boolean;
  /** Its wait is over. */
  readNow(): void;
}

/**
 * Shares the turns of the event loop among connections by the time that their input takes. A count of frames cannot do that: one may hold
 * 3000 requests, and one byte may complete a request of 30,000 parts. Those who used up their last share wait behind all others.
 */
export class InputTurns {
  readonly #cheap = new Set<InputOwner>();
  readonly #dear = new Set<InputOwner>();
  /** Undefined: nobody has read in this turn. */
  #endsMs: number | undefined;

  /** Whether a connection may read now. If not, it has to `wait`. */
  hasRoom(nowMs: number): boolean {
    if (this.#endsMs === undefined) {
      this.#endsMs = nowMs + TURN_MS;
      setImmediate(this.#nextTurn);
    }
    return nowMs < this.#endsMs;
  }

  wait(owner: InputOwner): void {
    (owner.isDear ? this.#dear : this.#cheap).add(owner);
  }

  readonly #nextTurn = (): void => {
    this.#endsMs = undefined;
    if (this.#cheap.size + this.#dear.size === 0) return;
    // Each row gets on, whatever the other one takes.
    this.#serve(this.#cheap);
    this.#serve(this.#dear);
  };

  /** The first one in any case, and the others while there is room. */
  #serve(row: Set<InputOwner>): void {
    this.hasRoom(performance.now());
    for (const owner of row) {
      row.delete(owner);
      owner.readNow();
      if (!this.hasRoom(performance.now())) return;
    }
  }
}

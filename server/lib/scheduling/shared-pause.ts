import type { Clock, Timer } from "../ports/clock.ts";

/** A pause that any number of polling loops share, so that thousands of them need one timer. */
export class SharedPause {
  readonly #clock: Pick<Clock, "after">;
  readonly #lengthMs: number;
  #timer: Timer | undefined;
  #current: PromiseWithResolvers<void> | undefined;

  constructor(clock: Pick<Clock, "after">, lengthMs: number) {
    this.#clock = clock;
    this.#lengthMs = lengthMs;
  }

  /** Resolves at the end of the current pause, which it starts if there is none. */
  wait(): Promise<void> {
    if (!this.#current) {
      this.#current = Promise.withResolvers();
      this.#timer = this.#clock.after(this.#lengthMs, () => this.end());
    }
    return this.#current.promise;
  }

  /** Ends the current pause early. */
  end(): void {
    this.#timer?.cancel();
    this.#current?.resolve();
    this.#current = undefined;
  }
}

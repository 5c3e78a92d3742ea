import type { LoopClock } from "../ports/clock.ts";
import { MIN_SHARE_MS } from "./limits.ts";

/**
 * Divides the time between new connections and established ones. Node accepts one connection per port in each
 * event-loop iteration, so a member whose iterations take 30 ms would accept only 33 a second. While connections are
 * being set up, input and output therefore each get half as much time per iteration as the setup takes, instead of their full limits.
 */
export class SetupShare {
  readonly #clock: LoopClock;
  /** The time that setup has taken in this iteration, and in the previous one. Undefined if there was no setup. */
  #currentMs: number | undefined;
  #previousMs: number | undefined;

  constructor(clock: LoopClock) {
    this.#clock = clock;
  }

  /** Records a step of a connection's setup. */
  record(durationMs: number): void {
    if (this.#isIdle) this.#clock.nextIteration(this.#onNextIteration);
    this.#currentMs = (this.#currentMs ?? 0) + durationMs;
  }

  /** Returns the time that a scheduler with a limit of `fullMs` may use in this iteration. */
  limitMs(fullMs: number): number {
    if (this.#isIdle) return fullMs;
    return Math.min(fullMs, Math.max(MIN_SHARE_MS, (this.#currentMs ?? 0) / 2, (this.#previousMs ?? 0) / 2));
  }

  get #isIdle(): boolean {
    return this.#currentMs === undefined && this.#previousMs === undefined;
  }

  readonly #onNextIteration = (): void => {
    this.#previousMs = this.#currentMs;
    this.#currentMs = undefined;
    if (!this.#isIdle) this.#clock.nextIteration(this.#onNextIteration);
  };
}

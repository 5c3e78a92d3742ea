import { after, type RunningTimer } from "./after.ts";
import { BEAT_MS } from "./beat.ts";

/** How long a deadline waits for its timer, and then for the next beat. Most calls end sooner, and never need one. */
const ARM_DELAY_MS = 50;

const unarmed: Deadline[] = [];

/**
 * A timer that is cheap if it is canceled soon. Node keeps a list and a heap entry for each distinct delay, and the
 * delays of calls' deadlines all differ. It does not keep the process alive.
 */
export class Deadline implements RunningTimer {
  readonly #dueMs: number;
  #run: (() => void) | undefined;
  #timer: RunningTimer | undefined;

  constructor(delayMs: number, run: () => void) {
    this.#dueMs = performance.now() + delayMs;
    this.#run = run;
    if (delayMs <= ARM_DELAY_MS + BEAT_MS) this.#arm();
    else if (unarmed.push(this) === 1) after(ARM_DELAY_MS, Deadline.#armAll, { isRough: true });
  }

  cancel(): void {
    this.#run = undefined;
    this.#timer?.cancel();
  }

  #arm(): void {
    if (!this.#run) return;
    // Node warns of a negative delay.
    const delayMs = Math.max(0, this.#dueMs - performance.now());
    this.#timer = after(delayMs, this.#run, { keepsAlive: false });
  }

  static #armAll(this: void): void {
    for (const deadline of unarmed.splice(0)) deadline.#arm();
  }
}

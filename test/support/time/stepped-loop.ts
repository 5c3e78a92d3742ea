import type { LoopClock } from "#/server/lib/ports/clock.ts";

/** An event loop whose time and iterations advance only under the test's control. */
export class SteppedLoop implements LoopClock {
  nowMs = 0;
  readonly #due: (() => void)[] = [];

  get isIdle(): boolean {
    return this.#due.length === 0;
  }

  monotonicMs(): number {
    return this.nowMs;
  }

  nextIteration(run: () => void): void {
    this.#due.push(run);
  }

  /** Runs one iteration. As in Node, promises settle between two callbacks. */
  async iterate(): Promise<void> {
    for (const run of this.#due.splice(0)) {
      run();
      await new Promise(setImmediate);
    }
  }

  /** Iterates until nothing is due. Returns what each iteration appended to `events`. */
  async drain<T>(events: T[]): Promise<T[][]> {
    const iterations: T[][] = [];
    while (!this.isIdle) {
      await this.iterate();
      iterations.push(events.splice(0));
    }
    return iterations;
  }
}

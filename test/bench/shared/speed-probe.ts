import { hash } from "node:crypto";
import { median } from "./summary.ts";

/** The input fits into a core's own cache. Native code hashes it, so the time does not depend on V8's warm-up. */
const INPUT = new Uint8Array(64 * 1024).fill(1);
const MIN_RUNS = 30;

/**
 * Measures the speed of the machine by timing a fixed computation. A host's other guests can slow the cores without
 * taking them away, which no counter shows.
 */
export class SpeedProbe {
  readonly #work: () => unknown;
  readonly #micros: number[] = [];

  constructor(work = (): unknown => hash("sha512", INPUT)) {
    this.#work = work;
  }

  /** The median ignores the runs that the servers have preempted. It is undefined until there are enough runs. */
  get medianMicros(): number | undefined {
    return this.#micros.length < MIN_RUNS ? undefined : median(this.#micros);
  }

  /** Runs the computation twice and times the second run, because the servers' load decides how cold the first is. */
  run(): void {
    this.#work();
    const startMs = performance.now();
    this.#work();
    this.#micros.push(1000 * (performance.now() - startMs));
  }
}

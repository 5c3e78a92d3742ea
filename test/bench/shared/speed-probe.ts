import { hash } from "node:crypto";
import { median } from "./summary.ts";

/** The input fits into a core's own cache. Native code hashes it, so the time does not depend on V8's warm-up. */
const INPUT = new Uint8Array(64 * 1024).fill(1);
const MIN_RUNS = 30;
/** A run that takes more than this multiple of the median was preempted by the servers. */
const PREEMPTED_FACTOR = 3;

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

  /**
   * The mean of the runs that were not preempted, or undefined until there are enough runs. A shared core alternates
   * between two speeds, so the median would jump from one to the other although their shares hardly differ.
   */
  get meanMicros(): number | undefined {
    if (this.#micros.length < MIN_RUNS) return undefined;
    const maxMicros = PREEMPTED_FACTOR * median(this.#micros);
    const runs = this.#micros.filter((micros) => micros <= maxMicros);
    return runs.reduce((sum, micros) => sum + micros) / runs.length;
  }

  /** Runs the computation twice and times the second run, because the servers' load decides how cold the first is. */
  run(): void {
    this.#work();
    const startMs = performance.now();
    this.#work();
    this.#micros.push(1000 * (performance.now() - startMs));
  }
}

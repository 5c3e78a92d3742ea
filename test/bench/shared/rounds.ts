import { must } from "#/server/lib/base/assert.ts";
import { describeDisturbances, disturbanceReasons } from "./disturbance.ts";
import type { Sample } from "./summary.ts";

/** How often a disturbed round is repeated unless --max-repeats sets another number. */
export const DEFAULT_MAX_REPEATS = 2;

/** Collects the samples of a benchmark's rounds, and repeats a round in which the machine was disturbed. */
export class Rounds {
  readonly #maxRepeats: number;
  readonly #log: (line: string) => void;
  readonly #samples: Sample[] = [];
  readonly #notes: string[] = [];

  constructor(maxRepeats: number, log: (line: string) => void = console.log) {
    this.#maxRepeats = maxRepeats;
    this.#log = log;
  }

  /** The samples of the attempts that were kept. */
  get samples(): readonly Sample[] {
    return this.#samples;
  }

  /**
   * Runs `measure` until each step has an undisturbed attempt, or keeps the last permitted one. `measure` must run every
   * server on fresh members. A repeat replaces all servers' samples of the disturbed steps, so that both figures of a ratio
   * come from one attempt. It keeps the other steps, because on a shared host hardly any attempt is undisturbed in all.
   */
  async run(name: string, measure: () => AsyncIterable<Sample>): Promise<void> {
    let samples = await this.#attempt(measure());
    for (let repeat = 1; ; repeat++) {
      const reasons = disturbanceReasons(samples);
      if (reasons.length === 0) break;
      const mayRepeat = repeat <= this.#maxRepeats;
      const outcome = mayRepeat
        ? `repeated (${String(repeat)} of at most ${String(this.#maxRepeats)})`
        : "**kept although disturbed**";
      const note = `${name}, was ${outcome}: ${reasons.join("; ")}.`;
      this.#notes.push(note);
      this.#log(note);
      if (!mayRepeat) break;
      samples = await this.#replaceDisturbed(samples, measure());
    }
    this.#samples.push(...samples);
  }

  /** Returns the report's paragraphs on disturbances. There are none if the benchmark does not observe the machine. */
  report(): readonly string[] {
    const disturbances = this.#samples.flatMap(({ disturbance }) => disturbance ?? []);
    if (disturbances.length === 0) return [];
    return [
      "## Disturbances",
      this.#notes.length === 0
        ? "No round was disturbed, so none was repeated."
        : this.#notes.map((note) => `- ${note}`).join("\n"),
      `The highest values in the reported rounds were: ${describeDisturbances(disturbances)}.`,
    ];
  }

  async #replaceDisturbed(samples: readonly Sample[], measurements: AsyncIterable<Sample>): Promise<readonly Sample[]> {
    const steps = [...Map.groupBy(samples, ({ step }) => step).values()];
    const disturbed = steps.filter((step) => disturbanceReasons(step).length > 0).flat();
    const repeated = await this.#attempt(measurements, 1 + Math.max(...disturbed.map((each) => samples.indexOf(each))));
    return samples.map((sample, index) => (disturbed.includes(sample) ? must(repeated[index]) : sample));
  }

  /** Takes the first `count` measurements. Every attempt has them in the same order. */
  async #attempt(measurements: AsyncIterable<Sample>, count = Infinity): Promise<readonly Sample[]> {
    const samples: Sample[] = [];
    for await (const sample of measurements) {
      if (sample.disturbance) this.#log(`     ${describeDisturbances([sample.disturbance])}`);
      if (samples.push(sample) === count) break;
    }
    return samples;
  }
}

import { describeDisturbances, disturbanceReasons, slowdownReasons } from "./disturbance.ts";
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
   * Runs `measure` until an attempt is undisturbed, or keeps the last permitted attempt. `measure` must run every server
   * on fresh members, so that both figures of a ratio come from one attempt.
   */
  async run(name: string, measure: () => AsyncIterable<Sample>): Promise<void> {
    for (let repeat = 1; ; repeat++) {
      const mayRepeat = repeat <= this.#maxRepeats;
      const samples = await this.#attempt(measure(), mayRepeat);
      const stepReasons = samples.flatMap(({ step, server, disturbance }) =>
        disturbanceReasons(disturbance).map((reason) => `${reason} (${step}, ${server})`),
      );
      const reasons = stepReasons.length > 0 ? stepReasons : slowdownReasons(samples);
      if (reasons.length > 0) {
        const outcome = mayRepeat
          ? `repeated (${String(repeat)} of at most ${String(this.#maxRepeats)})`
          : "**kept although disturbed**";
        const note = `${name}, was ${outcome}: ${reasons.join("; ")}.`;
        this.#notes.push(note);
        this.#log(note);
        if (mayRepeat) continue;
      }
      this.#samples.push(...samples);
      return;
    }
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

  async #attempt(measurements: AsyncIterable<Sample>, stopsIfDisturbed: boolean): Promise<readonly Sample[]> {
    const samples: Sample[] = [];
    for await (const sample of measurements) {
      samples.push(sample);
      if (sample.disturbance) this.#log(`     ${describeDisturbances([sample.disturbance])}`);
      if (stopsIfDisturbed && disturbanceReasons(sample.disturbance).length > 0) break;
    }
    return samples;
  }
}

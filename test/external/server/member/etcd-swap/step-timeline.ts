import type { FailedWrite } from "#/test/external/server/api/control-plane/object-churn.ts";

/** Records when each step of a trial begins, to say what was in progress when a call failed. */
export class StepTimeline {
  readonly #steps: { readonly name: string; readonly startMs: number }[] = [];

  begin(name: string): void {
    this.#steps.push({ name, startMs: Date.now() });
  }

  /** Describes a failed write with the steps at its start and its end. The times match those in the members' logs. */
  describe({ key, error, startedAt, tookMs }: FailedWrite): string {
    const [first, last] = [0, tookMs].map((ms) => this.#stepAt(startedAt.getTime() + ms));
    return `${key} was sent at ${startedAt.toISOString()} (${first}), and failed after ${tookMs.toFixed(0)} ms (${last}): ${error}`;
  }

  #stepAt(ms: number): string {
    const step = this.#steps.findLast(({ startMs }) => startMs <= ms);
    return step ? `${(ms - step.startMs).toFixed(0)} ms into "${step.name}"` : "before the first step";
  }
}

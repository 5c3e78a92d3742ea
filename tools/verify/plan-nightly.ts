import type { MeasuredSeconds } from "./measured-seconds.ts";
import type { Step } from "./step.ts";
import { resultNames } from "./tiers.ts";

/** One job of the nightly workflow. `steps` holds its arguments for `npm run verify`, separated by spaces. */
export interface NightlyJob {
  readonly name: string;
  readonly steps: string;
}

/** The time for a job's tests. The workflow allows twice as much, for the setup and for a slow runner. */
export const MAX_JOB_SECONDS: number = 150 * 60;
/** A generous guess for a scenario that has never been measured. */
export const UNMEASURED_SCENARIO_SECONDS: number = 15 * 60;

/** Returns a job for each step that a shared runner can run, and as many for a step with scenarios as their durations need. */
export function planNightly(list: readonly Step[], measured: MeasuredSeconds): readonly NightlyJob[] {
  return list
    .filter(({ isSetUp, needs }) => !isSetUp && !needs.includes("cgroup v1"))
    .flatMap((step) => {
      if (!step.parts) return [{ name: step.name, steps: step.name }];
      const groups = splitByDuration(resultNames(step), measured);
      return groups.map((names, index) => ({ name: `${step.name} ${String(index + 1)}`, steps: names.join(" ") }));
    });
}

/** Puts each scenario into the first group that has time for it. */
function splitByDuration(names: readonly string[], measured: MeasuredSeconds): readonly (readonly string[])[] {
  const groups: { readonly names: string[]; seconds: number }[] = [];
  for (const name of names) {
    const seconds = measured[name] ?? UNMEASURED_SCENARIO_SECONDS;
    const group = groups.find((candidate) => candidate.seconds + seconds <= MAX_JOB_SECONDS);
    if (group) {
      group.names.push(name);
      group.seconds += seconds;
    } else groups.push({ names: [name], seconds });
  }
  return groups.map((group) => group.names);
}

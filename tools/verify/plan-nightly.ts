import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { repositoryRoot } from "../repository-root.ts";
import type { MeasuredSeconds } from "./measured-seconds.ts";
import type { Need } from "./needs.ts";
import type { Step } from "./step.ts";
import { TIERS } from "./tiers.ts";

/** One job of the nightly workflow. `steps` holds its arguments for `npm run verify`, separated by spaces. */
export interface NightlyJob {
  readonly name: string;
  readonly steps: string;
}

/** The time for a job's tests. The workflow allows twice as much, for the setup and for a slow runner. */
export const MAX_JOB_SECONDS: number = 150 * 60;
/** A generous guess for a scenario that has never been measured. */
export const UNMEASURED_SCENARIO_SECONDS: number = 15 * 60;

/** A shared runner has neither. */
const UNMET_NEEDS: readonly Need[] = ["idle CPUs", "cgroup v1"];
const STEPS = TIERS.verify.filter(
  ({ isSetUp, needs }) => !isSetUp && !needs.some((need) => UNMET_NEEDS.includes(need)),
);

/** Returns a job for each step, and as many for a step with scenarios as their durations need. */
export function planNightly(measured: MeasuredSeconds): readonly NightlyJob[] {
  return STEPS.flatMap((step) => {
    if (!step.parts) return [{ name: step.name, steps: step.name }];
    const groups = splitByDuration(resultNames(step), measured);
    return groups.map((names, index) => ({ name: `${step.name} ${String(index + 1)}`, steps: names.join(" ") }));
  });
}

/** Returns the names under which these steps record their results. */
export function allResultNames(steps: readonly Step[]): readonly string[] {
  return steps.flatMap(resultNames);
}

/** Lists the scenarios by their files, because `--list` needs the npm packages. Some have a step of their own. */
function resultNames({ name, parts }: Step): readonly string[] {
  if (!parts) return [name];
  const files = readdirSync(join(repositoryRoot, "test/e2e/scenarios")).filter((file) => file.endsWith(".ts"));
  const hasOwnStep = (id: string): boolean =>
    TIERS.verify.some(({ args }) => args.at(-2) === parts.flag && args.at(-1) === id);
  const ids = files.map((file) => basename(file, ".ts")).filter((id) => !hasOwnStep(id));
  return ids.toSorted().map((id) => `${name}/${id}`);
}

/** Returns how long a scenario should take. Until a variant is measured, it counts as the scenario's ordinary run. */
export function expectedSeconds(name: string, measured: MeasuredSeconds): number {
  return measured[name] ?? measured[`scenarios/${basename(name)}`] ?? UNMEASURED_SCENARIO_SECONDS;
}

/** Puts each scenario into the first group that has time for it. */
function splitByDuration(names: readonly string[], measured: MeasuredSeconds): readonly (readonly string[])[] {
  const groups: { readonly names: string[]; seconds: number }[] = [];
  for (const name of names) {
    const seconds = expectedSeconds(name, measured);
    const group = groups.find((candidate) => candidate.seconds + seconds <= MAX_JOB_SECONDS);
    if (group) {
      group.names.push(name);
      group.seconds += seconds;
    } else groups.push({ names: [name], seconds });
  }
  return groups.map((group) => group.names);
}

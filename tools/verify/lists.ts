import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { repositoryRoot } from "../repository-root.ts";
import type { Step } from "./step.ts";
import { BASIC_STEPS } from "./steps/basic.ts";
import { COMPATIBILITY_STEPS } from "./steps/compatibility.ts";
import { CORE_STEPS } from "./steps/core.ts";
import { ON_DEMAND_STEPS } from "./steps/on-demand.ts";
import { OPERATOR_STEPS } from "./steps/operator.ts";
import { PACKAGE_STEPS } from "./steps/package.ts";
import { longSearches, RELEASE_ONLY } from "./steps/release.ts";
import { SERVER_STEPS } from "./steps/server.ts";
import { TIMED_STEPS } from "./steps/timed.ts";

const untimed = [...BASIC_STEPS, ...SERVER_STEPS, ...COMPATIBILITY_STEPS, ...OPERATOR_STEPS, ...PACKAGE_STEPS];
const all = [...untimed, ...longSearches(untimed), ...TIMED_STEPS];

/** Everything that can be run by its name. */
export const STEPS: readonly Step[] = [...all, ...CORE_STEPS, ...ON_DEMAND_STEPS];

/** Returns the step with this name, if there is one. */
export function findStep(name: string): Step | undefined {
  return STEPS.find((step) => step.name === name);
}

/** Returns the names under which a step's results are recorded: its own, or `STEP/PART` for each of its parts. */
export function resultNames({ name, parts }: Step): readonly string[] {
  return parts ? (parts.names ?? sharedScenarios(parts.flag)).map((part) => `${name}/${part}`) : [name];
}

/** Lists the scenarios without a step of their own. It goes by their files, because loading them needs the npm packages. */
function sharedScenarios(flag: string): readonly string[] {
  const files = readdirSync(join(repositoryRoot, "test/e2e/scenarios")).filter((file) => file.endsWith(".ts"));
  const hasOwnStep = (id: string): boolean => all.some(({ args }) => args.at(-2) === flag && args.at(-1) === id);
  return files
    .map((file) => basename(file, ".ts"))
    .filter((id) => !hasOwnStep(id))
    .toSorted();
}

/** Returns the set-up steps, and the untimed steps and scenarios whose names are wanted. */
function partOfAll(isWanted: (name: string) => boolean): readonly Step[] {
  return all
    .filter(({ needs }) => !needs.includes("idle CPUs"))
    .flatMap((step) => {
      const wanted = resultNames(step).filter(isWanted);
      if (wanted.length === 0 && !step.isSetUp) return [];
      return step.parts ? { ...step, parts: { ...step.parts, names: wanted.map((name) => basename(name)) } } : step;
    });
}

function named(...names: readonly string[]): readonly Step[] {
  return names.map((name) => {
    const step = findStep(name);
    if (!step) throw new Error(`tools/verify/steps has no step "${name}"`);
    return step;
  });
}

/** The selections of steps that `npm run verify` runs by name. It runs `all` by default. */
export const LISTS: Readonly<Record<"ci" | "nightly" | "prerelease" | "all", readonly Step[]>> = {
  // `.ci/run` must take less than 30 minutes on two slow cores with empty caches. No step judges time, so none is retried.
  ci: named(
    "unit",
    "searches",
    "check",
    "build",
    "core-simulations",
    "core-processes",
    "crash-short",
    "catch-up-short",
    "fuzz-short",
    "core-programs",
    "core-beside-etcd",
    "core-scenarios",
  ),
  // It must take at most six hours on two cores.
  nightly: partOfAll((name) => !RELEASE_ONLY.includes(name)),
  prerelease: partOfAll((name) => RELEASE_ONLY.includes(name)),
  all,
};

import { LISTS, resultNames } from "./lists.ts";

/** A unit test checks that this many fit into the workflow's time limit. */
const SCENARIOS_PER_JOB = 12;

/**
 * `node tools/verify/nightly-jobs.ts LIST`: prints a job for each step of a list that a shared runner can run, as a JSON
 * array. `steps` holds the arguments for `npm run verify`. It runs before `npm ci`, so it must import no package.
 */
const [list] = process.argv.slice(2);
if (list !== "nightly" && list !== "prerelease") throw new Error("name the list: nightly or prerelease");
const jobs = LISTS[list]
  .filter(({ isSetUp, needs }) => !isSetUp && !needs.includes("cgroup v1"))
  .flatMap((step) => {
    const groups = Map.groupBy(resultNames(step), (_, index) => 1 + Math.floor(index / SCENARIOS_PER_JOB));
    return Array.from(groups, ([number, names]) => ({
      name: step.parts ? `${step.name} ${String(number)}` : step.name,
      steps: names.join(" "),
    }));
  });
console.log(JSON.stringify(jobs));

import { execFileSync } from "node:child_process";
import { cpSync, globSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import { readMeasuredSeconds, withOutcomes } from "../../../tools/verify/measured-seconds.ts";
import {
  allResultNames,
  expectedSeconds,
  MAX_JOB_SECONDS,
  planNightly,
  UNMEASURED_SCENARIO_SECONDS,
  type NightlyJob,
} from "../../../tools/verify/plan-nightly.ts";
import { commandOf } from "../../../tools/verify/step.ts";
import { TIERS } from "../../../tools/verify/tiers.ts";
import { tempFolder } from "../../support/harness/temp-folder.ts";

/** GitHub's limit for one matrix. */
const MAX_JOBS = 256;
const verify = TIERS.verify;
const measured = readMeasuredSeconds();
const outcome = (name: string, seconds: number, failed = 0) => ({ name, seconds, failed, passed: 1, missed: [] });
const workflowJobs = (name: string) =>
  parse(readFileSync(join(repositoryRoot, `.github/workflows/${name}.yaml`), "utf8")).jobs;

test("the nightly workflow gets a job for each step of verify whose needs a shared runner meets, before npm ci", () => {
  const folder = tempFolder();
  cpSync(join(repositoryRoot, "tools"), join(folder, "tools"), {
    recursive: true,
    filter: (path) => !path.endsWith("tools/site/node_modules"),
  });
  symlinkSync(join(repositoryRoot, "test"), join(folder, "test"));
  writeFileSync(join(folder, "package.json"), '{"type": "module"}');
  const output = execFileSync(process.execPath, ["tools/verify/nightly-jobs.ts"], { cwd: folder, encoding: "utf8" });
  const jobs = (JSON.parse(output) as readonly NightlyJob[]).map(({ name }) => name);
  const omitted = verify.filter(({ name, parts }) => !jobs.includes(parts ? `${name} 1` : name));
  expect(omitted).toEqual(
    verify.filter(
      ({ isSetUp, needs }) => isSetUp === true || needs.includes("idle CPUs") || needs.includes("cgroup v1"),
    ),
  );
  expect(jobs).toEqual(expect.arrayContaining(["unit", "processes", "sim", "scenarios 2", "mild-faults"]));
  expect(new Set(jobs).size).toBe(jobs.length);
  expect(jobs.length).toBeLessThanOrEqual(MAX_JOBS);
});

test("the nightly workflow takes its matrix from that list", () => {
  const jobs = workflowJobs("nightly");
  expect(jobs.plan.steps.find(({ id }) => id === "list").run).toContain("node tools/verify/nightly-jobs.ts");
  expect(jobs.verify.strategy.matrix).toEqual({ include: "${{ fromJSON(needs.plan.outputs.jobs) }}" });
});

test("the nightly workflow checks the pinned Node in a step that cannot fail the run", () => {
  expect(workflowJobs("nightly").plan.steps).toContainEqual(
    expect.objectContaining({ run: "node tools/verify/warn-of-newer-node.ts", "continue-on-error": true }),
  );
});

test.each(["scenarios", "scenarios-plain"])(
  "the jobs of %s run each scenario without a step of its own once",
  (step) => {
    const cwd = join(repositoryRoot, "test/e2e/scenarios");
    const files = globSync("*.ts", { cwd }).filter(
      (file) => !readFileSync(join(cwd, file), "utf8").includes("hasOwnStep: true"),
    );
    const names = planNightly(measured).flatMap(({ steps }) => steps.split(" "));
    expect(names.filter((name) => name.startsWith(`${step}/`)).toSorted()).toEqual(
      files.map((file) => `${step}/${file.replace(/\.ts$/, "")}`).toSorted(),
    );
  },
);

test("no nightly job is expected to take more than half of its time limit", () => {
  const secondsOf = (name: string): number =>
    name.includes("/") ? expectedSeconds(name, measured) : (measured[name] ?? 0);
  const seconds = planNightly(measured).map(({ steps }) =>
    steps.split(" ").reduce((sum, name) => sum + secondsOf(name), 0),
  );
  expect(2 * Math.max(...seconds)).toBeLessThanOrEqual(workflowJobs("nightly").verify["timeout-minutes"] * 60);
});

test.each([
  [{ "scenarios-plain/create": 5, "scenarios/create": 7 }, 5],
  [{ "scenarios/create": 7 }, 7],
  [{ "scenarios/scale": 7 }, UNMEASURED_SCENARIO_SECONDS],
])("with the durations %j, a scenario without TLS counts as %i s", (durations, seconds) => {
  expect(expectedSeconds("scenarios-plain/create", durations)).toBe(seconds);
});

test("measured scenarios share a job if they fit, and one that fills a job runs alone", () => {
  const fast = Object.fromEntries(allResultNames(verify).map((name) => [name, 1]));
  const jobs = planNightly({ ...fast, "scenarios/create": MAX_JOB_SECONDS }).filter(({ name }) =>
    name.startsWith("scenarios "),
  );
  expect(jobs).toMatchObject([{ name: "scenarios 1" }, { name: "scenarios 2", steps: "scenarios/create" }]);
});

test.each([
  ["test", "test", ["check", "unit"]],
  ["test", "simulations", ["long-simulations"]],
  ["release", "make", ["check", "unit"]],
])("in %s.yaml, the job %s has twice the measured time of %j", (workflow, job, steps) => {
  const seconds = steps.reduce((sum, name) => sum + measured[name]!, 0);
  expect(2 * seconds).toBeLessThanOrEqual(workflowJobs(workflow)[job]["timeout-minutes"] * 60);
});

test("a saved duration is replaced by the longest pass, and is dropped with its step", () => {
  const outcomes = [outcome("a", 7), outcome("a", 5), outcome("b", 1, 1), outcome("other", 1)];
  expect(withOutcomes({ a: 9, b: 8, gone: 1 }, outcomes, ["a", "b", "c"])).toEqual({ a: 7, b: 8 });
});

test("no nightly step fails on a missed figure or on a comparison with an earlier commit's speed", () => {
  const judging = verify.filter((step) => /KVORUM_JUDGE_TIME=1|--also/.test(commandOf(step).join(" ")));
  expect(new Set(judging.map(({ needs }) => needs.includes("idle CPUs")))).toEqual(new Set([true]));
});

test.each(["integration", "compat", "e2e", "ci"])(
  "verify runs the program of every step of %s, apart from the core subsets",
  (tier) => {
    const programs = new Set(verify.map(({ program }) => program.join(" ")));
    const steps = TIERS[tier]!.filter(({ name }) => !name.startsWith("core-"));
    expect(steps.filter(({ program }) => !programs.has(program.join(" ")))).toEqual([]);
  },
);

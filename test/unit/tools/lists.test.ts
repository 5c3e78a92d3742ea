import { execFileSync } from "node:child_process";
import { cpSync, globSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { readMeasuredSeconds } from "#/tools/verify/measured-seconds.ts";
import { commandOf } from "#/tools/verify/step.ts";
import { RELEASE_ONLY } from "#/tools/verify/steps/release.ts";
import { resultNames, LISTS } from "#/tools/verify/lists.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/** GitHub's limit for one matrix. */
const MAX_JOBS = 256;
const verify = LISTS.all;
const measured = readMeasuredSeconds();
const LONG_LISTS = ["nightly", "prerelease"];
const testNames = (steps) =>
  steps
    .filter(({ isSetUp }) => !isSetUp)
    .flatMap(resultNames)
    .toSorted();
const jobsOf = (list, cwd = repositoryRoot): { name: string; steps: string }[] =>
  JSON.parse(execFileSync(process.execPath, ["tools/verify/nightly-jobs.ts", list], { cwd, encoding: "utf8" }));
const allJobs = LONG_LISTS.flatMap((list) => jobsOf(list));
/** An unmeasured scenario gets a generous guess. */
const secondsOf = (name) => measured[name] ?? (name.includes("/") ? 15 * 60 : 0);
const partsOf = (step) =>
  allJobs
    .flatMap(({ steps }) => steps.split(" "))
    .flatMap((name) => (name.startsWith(`${step}/`) ? name.slice(step.length + 1) : []));
const workflowJobs = (name: string) =>
  parse(readFileSync(join(repositoryRoot, `.github/workflows/${name}.yaml`), "utf8")).jobs;

test("each step and scenario of verify is in the nightly list, in the prerelease list, or timed", () => {
  const timed = verify.filter(({ needs }) => needs.includes("idle CPUs"));
  expect(testNames([...LISTS.nightly, ...LISTS.prerelease, ...timed])).toEqual(testNames(verify));
  expect(testNames(LISTS.prerelease)).toEqual(RELEASE_ONLY.toSorted());
});

test.each(LONG_LISTS)(
  "the workflow gets a job for each %s step whose needs a shared runner meets, before npm ci",
  (list) => {
    const folder = tempFolder();
    cpSync(join(repositoryRoot, "tools"), join(folder, "tools"), {
      recursive: true,
      filter: (path) => !path.endsWith("tools/site/node_modules"),
    });
    symlinkSync(join(repositoryRoot, "test"), join(folder, "test"));
    writeFileSync(join(folder, "package.json"), '{"type": "module"}');
    const jobs = jobsOf(list, folder).map(({ name }) => name);
    const omitted = LISTS[list].filter(({ name, parts }) => !jobs.includes(parts ? `${name} 1` : name));
    expect(omitted).toEqual(
      LISTS[list].filter(({ isSetUp, needs }) => isSetUp === true || needs.includes("cgroup v1")),
    );
    expect(jobs).toEqual(
      expect.arrayContaining(
        list === "nightly" ? ["unit", "processes", "sim", "scenarios 1"] : ["sim-long", "scenarios 1", "mild-faults"],
      ),
    );
    expect(new Set(jobs).size).toBe(jobs.length);
    expect(jobs.length).toBeLessThanOrEqual(MAX_JOBS);
  },
);

/** What the image ubuntu-24.04 of actions/runner-images has, and what the workflow's other steps provide. */
const ON_THE_RUNNER =
  "Linux root etcd Kubernetes Go Chromium cargo curl gcc git iptables mvn openssl ps python3 ss systemd".split(" ");

test("the nightly workflow installs each need of its jobs that the runner lacks", () => {
  const installed = workflowJobs("nightly")
    .verify.steps.find(({ run }) => run?.includes("apt-get install"))
    .run.split(" ");
  const needs = LONG_LISTS.flatMap((list) => LISTS[list])
    .filter((step) => !step.needs.includes("cgroup v1"))
    .flatMap((step) => step.needs);
  expect(needs.filter((need) => ![...ON_THE_RUNNER, ...installed].includes(need))).toEqual([]);
});

test("the nightly workflow takes its matrix from that list", () => {
  const jobs = workflowJobs("nightly");
  expect(jobs.plan.steps.find(({ id }) => id === "list").run).toContain('node tools/verify/nightly-jobs.ts "$LIST"');
  expect(jobs.report.steps[0].run).toContain('"context=$LIST"');
  expect(jobs.verify.strategy.matrix).toEqual({ include: "${{ fromJSON(needs.plan.outputs.jobs) }}" });
});

test("the nightly workflow checks the pinned versions in a step that cannot fail the run", () => {
  expect(workflowJobs("nightly").plan.steps).toContainEqual(
    expect.objectContaining({ run: "node tools/verify/warn-of-newer-pins.ts", "continue-on-error": true }),
  );
});

test("the jobs of both lists run each scenario without a step of its own once, and three without TLS", () => {
  const cwd = join(repositoryRoot, "test/e2e/scenarios");
  const ids = globSync("*.ts", { cwd })
    .filter((file) => !readFileSync(join(cwd, file), "utf8").includes("hasOwnStep: true"))
    .map((file) => file.replace(/\.ts$/, ""));
  expect(partsOf("scenarios").toSorted()).toEqual(ids.toSorted());
  expect(partsOf("scenarios-plain").map((id) => ids.includes(id))).toEqual([true, true, true]);
});

test("no nightly job is expected to take more than half of its time limit", () => {
  const seconds = allJobs.map(({ steps }) => steps.split(" ").reduce((sum, name) => sum + secondsOf(name), 0));
  expect(2 * Math.max(...seconds)).toBeLessThanOrEqual(workflowJobs("nightly").verify["timeout-minutes"] * 60);
});

test.each([
  ["test", "test", ["check", "unit"]],
  ["test", "simulations", ["searches", "long-simulations"]],
  ["release", "make", ["check", "unit"]],
])("in %s.yaml, the job %s has twice the measured time of %j", (workflow, job, steps) => {
  const seconds = steps.reduce((sum, name) => sum + measured[name]!, 0);
  expect(2 * seconds).toBeLessThanOrEqual(workflowJobs(workflow)[job]["timeout-minutes"] * 60);
});

test("no nightly step fails on a missed figure or on a comparison with an earlier commit's speed", () => {
  const judging = verify.filter((step) => /KVORUM_JUDGE_TIME=1|--also/.test(commandOf(step).join(" ")));
  expect(new Set(judging.map(({ needs }) => needs.includes("idle CPUs")))).toEqual(new Set([true]));
});

test("verify runs the program of every step of CI, apart from the core subsets", () => {
  const programs = new Set(verify.map(({ program }) => program.join(" ")));
  const steps = LISTS.ci.filter(({ name }) => !name.startsWith("core-"));
  expect(steps.filter(({ program }) => !programs.has(program.join(" ")))).toEqual([]);
});

import { spawnSync } from "node:child_process";
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { resultsTable } from "#/tools/verify/results-table.ts";
import { selectSteps } from "#/tools/verify/select-steps.ts";
import { commandOf } from "#/tools/verify/step.ts";
import { readReport } from "#/tools/verify/step-report.ts";
import { appendResult, countingResults, readResults } from "#/tools/verify/step-results.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const result = (name, fields = {}) => ({
  name,
  commit: "a".repeat(40),
  isModified: false,
  switches: "",
  passed: 2,
  failed: 0,
  seconds: 3,
  missed: [],
  ...fields,
});

test("a result counts only for an unchanged commit with the same switches, and a later failure replaces a pass", () => {
  const results = [
    result("passed"),
    result("passed", { commit: "b", failed: 1 }),
    result("broke"),
    result("broke", { failed: 1 }),
    result("modified", { isModified: true }),
    result("switched", { switches: "KVORUM_KUBERNETES=1.34" }),
  ];
  const counting = countingResults(results, new Set(["a".repeat(40)]), "");
  expect([...counting].map(([name, { failed }]) => [name, failed])).toEqual([
    ["passed", 0],
    ["broke", 1],
  ]);
});

test("a line that a killed run left unfinished loses no other result", () => {
  const file = join(tempFolder(), "new/results.jsonl");
  appendResult(file, result("before"));
  appendFileSync(file, '\n{"name":"cut');
  appendResult(file, result("after"));
  expect(readResults(file).map(({ name }) => name)).toEqual(["before", "after"]);
});

test("a resumed run has the build, the remaining steps and only the remaining scenarios", () => {
  const steps = [
    ...["build", "unit", "crash"].map((name) => ({ step: { name, program: [name], args: [] }, names: [name] })),
    {
      step: { name: "e2e", program: ["e2e"], args: [], parts: { flag: "--scenario" } },
      names: ["e2e/a", "e2e/b", "e2e/c"],
    },
  ];
  const commands = (...wanted) =>
    selectSteps(steps, (name) => wanted.includes(name)).map((step) => commandOf(step).join(" "));
  expect(commands("crash", "e2e/a", "e2e/c")).toEqual(["build", "crash", "e2e --scenario a,c"]);
  expect(commands()).toEqual([]);
});

test("the table shows each step's latest result, and the steps that have not run", () => {
  const results = [result("a", { failed: 1 }), result("a", { missed: ["6 s"] }), result("b", { failed: 1 })];
  expect(resultsTable(["a", "b", "c"], results).split("\n").slice(2)).toEqual([
    "| a | aaaaaaaa | 2 passed | 3 |  |",
    "| b | aaaaaaaa | FAILED 1 of 3 | 3 |  |",
    "| c |  | not run |  |  |",
    "",
    "a missed a figure: 6 s",
    "Steps: 1 passed, 1 failed, 1 not run.",
  ]);
});

const CHECK = 'verdicts.check(1 < 2, "no write is lost");';
const MET = 'verdicts.checkFigure(1 < 2, "the start took 1 s");';
const MISSED = 'verdicts.checkFigure(6 < 2, "the gap was 6 s");';

test.each([
  ["reports a missed figure", CHECK + MET + MISSED, "", { passed: 1, failed: 0, missed: ["the gap was 6 s"] }],
  ["fails on a missed figure if times are judged", CHECK + MET + MISSED, "1", { passed: 1, failed: 1, missed: [] }],
  ["fails if it has only figures", `${MET} verdicts.report("3 members");`, "", { passed: 0, failed: 1 }],
  ["fails on an exception", `${CHECK} throw new Error("lost");`, "", { passed: 1, failed: 1 }],
  ["fails if a part checks nothing", `${CHECK} await verdicts.part("a", async () => {});`, "", { failed: 1 }],
])("a suite %s", (_, body, judgeTime, expected) => {
  const file = join(tempFolder(), "report.jsonl");
  const run = runScript(suiteScript(body), { KVORUM_JUDGE_TIME: judgeTime, KVORUM_TEST_REPORT: file });
  const { total, missed } = readReport(file);
  expect({ ...total, missed }).toMatchObject(expected);
  expect(run.status).toBe(expected.failed);
});

const PART = `await verdicts.part("x", async (verdicts) => { ${CHECK} });`;
const NESTED = `(await import("node:child_process")).execFileSync(process.execPath, ${JSON.stringify(nodeArgs(suiteScript(CHECK)))});`;

test.each([
  ["passes with its tests", suiteStep(CHECK + CHECK), "2 passed, 0 failed"],
  ["counts each failure", suiteStep(`${CHECK} verdicts.check(false, "a"); throw 1;`), "1 passed, 2 failed"],
  ["fails if it only prints a result", scriptStep('console.log("2 passed, 0 failed")'), "0 passed, 1 failed"],
  ["fails if it exits before its end", suiteStep(`${PART} process.exit(0);`), "1 passed, 1 failed"],
  ["fails if only a suite that it starts ends", suiteStep(`${NESTED} process.exit(0);`), "0 passed, 1 failed"],
  ["fails if it is killed", suiteStep(`${PART} process.kill(process.pid, "SIGKILL");`), "1 passed, 1 failed"],
  ["fails on its exit code", suiteStep(`${CHECK} process.on("exit", () => process.exit(3));`), "1 passed, 1 failed"],
  ["fails if its program is missing", { ...scriptStep(""), program: ["/nonexistent"] }, "0 passed, 1 failed"],
  ["that only prepares others needs no report", { ...scriptStep(""), isSetUp: true }, "0 passed, 0 failed"],
])("a step %s", (_, step, totals) => {
  expect(runStep(step)).toMatchObject({ lastLine: totals, status: totals.endsWith(" 0 failed") ? 0 : 1 });
});

test("each scenario has its own outcome, with the figures that it missed", () => {
  const step = suiteStep(`
    await verdicts.part("create", async (verdicts) => { ${CHECK + MISSED} });
    await verdicts.part("lose-disk", async (verdicts) => void verdicts.check(false, "lost"));`);
  expect(runStep({ ...step, parts: { flag: "--scenario" } })).toMatchObject({
    lastLine: "1 passed, 1 failed",
    outcomes: [
      { name: "a/create", passed: 1, failed: 0, missed: ["the gap was 6 s"] },
      { name: "a/lose-disk", passed: 0, failed: 1, missed: [] },
    ],
  });
});

test.each([
  [
    "its tests and their missed figures",
    'test("a", () => checkFigure(false, "6 s")); test.each([1, 2])("b", () => { throw 1; }); test("c", ({ skip }) => skip());',
    { passed: 1, failed: 2, missed: ["6 s"] },
  ],
  ["a failure if every test is skipped", 'test("a", ({ skip }) => skip());', { passed: 0, failed: 1 }],
  ["a failure outside the tests", 'test("a", () => {}); afterAll(() => { throw 1; });', { passed: 1, failed: 1 }],
])("a step of Vitest reports %s", (_, tests, expected) => {
  const folder = tempFolder();
  const checkFigure = join(repositoryRoot, "test/support/harness/check-figure.ts");
  writeFileSync(join(folder, "a.test.js"), `import { checkFigure } from ${JSON.stringify(checkFigure)}; ${tests}`);
  const args = ["run", "--globals", `--root=${folder}`, `--reporter=${repositoryRoot}/tools/verify/test-reporter.ts`];
  expect(runStep({ name: "a", needs: [], program: ["vitest"], args }).outcomes).toMatchObject([expected]);
});

const SHOW_SEED = "verdicts.check(1 < 2, `got ${process.env.KVORUM_SEED}`);";
const seedsIn = (text, pattern) => Array.from(text.matchAll(pattern), ([, seed]) => seed);

test("a search gives each run a new, printed seed, and ends at the first failure with the command that repeats it", () => {
  const counter = JSON.stringify(join(tempFolder(), "runs"));
  const step = suiteStep(`${SHOW_SEED}
    const fs = await import("node:fs");
    fs.appendFileSync(${counter}, "x");
    if (fs.statSync(${counter}).size === 3) throw 1;`);
  const { stdout, lastLine } = runStep({ ...step, budgetSeconds: 3600 }, { KVORUM_SEED: undefined });
  const seeds = seedsIn(stdout, /^ok +got (\d+)$/gm);
  expect(new Set(seeds).size).toBeGreaterThan(1);
  expect(seedsIn(stdout, /with seed (\d+)$/gm)).toEqual(seeds);
  expect(stdout).toContain(`KVORUM_SEED=${seeds[2]} npm run verify -- a\n`);
  expect(lastLine).toBe("3 passed, 1 failed");
});

test.each([
  ["has no budget", 0, undefined, /^\d+$/],
  ["is given a seed", 3600, "7", /^7$/],
])("a search that %s runs once", (_, budgetSeconds, KVORUM_SEED, seeds) => {
  const { stdout } = runStep({ ...suiteStep(SHOW_SEED), budgetSeconds }, { KVORUM_SEED });
  expect(seedsIn(stdout, /^ok +got (\d+)$/gm).join()).toMatch(seeds);
});

function suiteScript(body) {
  return `
    import { Verdicts } from ${JSON.stringify(import.meta.resolve("../../support/harness/verdicts.ts"))};
    const verdicts = new Verdicts();
    await verdicts.conclude(async () => { ${body} });`;
}

function suiteStep(body) {
  return scriptStep(suiteScript(body));
}

function scriptStep(script) {
  return { name: "a", needs: [], program: [process.execPath], args: nodeArgs(script) };
}

function runStep(step, env = {}) {
  const file = join(tempFolder(), "outcomes.jsonl");
  const script = `
    import { runSteps } from ${JSON.stringify(import.meta.resolve("../../../tools/verify/run-steps.ts"))};
    import { appendResult } from ${JSON.stringify(import.meta.resolve("../../../tools/verify/step-results.ts"))};
    await runSteps([${JSON.stringify(step)}], (outcome) => appendResult(${JSON.stringify(file)}, outcome));`;
  const { status, stdout } = runScript(script, { KVORUM_JUDGE_TIME: "", ...env });
  return { status, stdout, lastLine: stdout.trimEnd().split("\n").at(-1), outcomes: readResults(file) };
}

function runScript(script, env) {
  return spawnSync(process.execPath, nodeArgs(script), { encoding: "utf8", env: { ...process.env, ...env } });
}

function nodeArgs(script) {
  return ["--input-type=module", "-e", script];
}

import { spawnSync } from "node:child_process";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { resultsTable } from "../../../tools/verify/results-table.ts";
import { selectSteps } from "../../../tools/verify/select-steps.ts";
import { commandOf } from "../../../tools/verify/step.ts";
import { StepOutput } from "../../../tools/verify/step-output.ts";
import { appendResult, countingResults, readResults } from "../../../tools/verify/step-results.ts";
import { tempFolder } from "../../support/harness/temp-folder.ts";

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

test("each scenario has its own outcome, with the figures that it missed", () => {
  const output = new StepOutput();
  const lines = [
    "ok     a check: 3 members",
    "slow   the gap was 6 s",
    "ok   create: 4 passed, 0 failed (20 s)",
    "FAIL lose-disk: 1 passed, 2 failed (9 s)",
    "5 passed, 2 failed",
  ];
  expect(lines.flatMap((line) => output.read(line) ?? [])).toEqual([
    { name: "create", passed: 4, failed: 0, seconds: 20, missed: ["the gap was 6 s"] },
    { name: "lose-disk", passed: 1, failed: 2, seconds: 9, missed: [] },
  ]);
  expect(output).toMatchObject({ passed: 5, failed: 2 });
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
  const script = `
    import { Verdicts } from ${JSON.stringify(import.meta.resolve("../../support/harness/verdicts.ts"))};
    const verdicts = new Verdicts();
    await verdicts.conclude(async () => { ${body} });`;
  const run = runScript(script, { KVORUM_JUDGE_TIME: judgeTime });
  const output = new StepOutput();
  for (const line of run.stdout.split("\n")) output.read(line);
  expect(output).toMatchObject(expected);
  expect(run.status).toBe(expected.failed);
});

test.each([
  ["passes with its tests", { prints: "2 passed, 0 failed" }, "2 passed, 0 failed"],
  ["fails if it reports no test", { prints: "done" }, "0 passed, 1 failed"],
  ["that only prepares others needs no test", { prints: "done", isSetUp: true }, "0 passed, 0 failed"],
])("a step %s", (_, { prints, ...fields }, totals) => {
  const step = { name: "a", needs: [], program: [process.execPath], args: ["-p", JSON.stringify(prints)], ...fields };
  const script = `
    import { runSteps } from ${JSON.stringify(import.meta.resolve("../../../tools/verify/run-steps.ts"))};
    await runSteps([${JSON.stringify(step)}], () => {});`;
  expect(runScript(script).stdout.trimEnd().split("\n").at(-1)).toBe(totals);
});

function runScript(script, env = {}) {
  const options = { encoding: "utf8", env: { ...process.env, ...env } };
  return spawnSync(process.execPath, ["--input-type=module", "-e", script], options);
}

import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cacheFolder } from "../cache-folder.ts";
import { repositoryRoot } from "../repository-root.ts";
import { describeUnmetNeeds } from "./needs.ts";
import { formatCounts, readReport, sumOf, type Counts } from "./step-report.ts";
import type { Outcome } from "./step-results.ts";
import { commandOf, type Step } from "./step.ts";

/** How soon a finished part is recorded, so that a stopped run need not repeat it. */
const POLL_MS = 500;

type RunResult = Pick<Outcome, "passed" | "failed" | "missed">;

/**
 * Runs the steps in order, and continues after a failure. Passes on each outcome as soon as it is known, unless a
 * set-up step has failed, because later steps may then test an old build. Prints the total counts on a separate last
 * line, and sets a nonzero exit code if anything failed.
 */
export async function runSteps(steps: readonly Step[], onOutcome: (outcome: Outcome) => void): Promise<void> {
  const outcomes: Outcome[] = [];
  let isPrepared = true;
  const record = (outcome: Outcome): void => {
    if (isPrepared) onOutcome(outcome);
  };
  for (const [index, step] of steps.entries()) {
    console.log(`\n=== ${step.name} (${String(index + 1)} of ${String(steps.length)}): ${commandOf(step).join(" ")}`);
    for (const line of describeUnmetNeeds("This step", step.needs)) console.log(line);
    const startMs = performance.now();
    const result = await runStep(step, (part) => {
      if (step.parts) record({ ...part, name: `${step.name}/${part.name}` });
    });
    const outcome = { name: step.name, ...result, seconds: Math.round((performance.now() - startMs) / 1000) };
    outcomes.push(outcome);
    if (!step.parts) record(outcome);
    if (step.isSetUp && outcome.failed > 0) isPrepared = false;
    console.log(formatOutcome(outcome));
  }
  const total = sumOf(outcomes);
  console.log(["", ...outcomes.map(formatOutcome), formatCounts(total)].join("\n"));
  process.exitCode = total.failed === 0 ? 0 : 1;
}

/** Runs a step once, or a seeded one until its budget is spent or a seed fails. `KVORUM_SEED` selects a single run. */
async function runStep(step: Step, onPart: (outcome: Outcome) => void): Promise<RunResult> {
  if (step.budgetSeconds === undefined) return runOnce(step, undefined, onPart);
  const givenSeed = process.env["KVORUM_SEED"];
  const endMs = performance.now() + (givenSeed === undefined ? 1000 * step.budgetSeconds : 0);
  const results: RunResult[] = [];
  for (;;) {
    const seed = givenSeed ?? String(randomInt(2, 1_000_000));
    const startMs = performance.now();
    console.log(`--- ${step.name} with seed ${seed}`);
    const result = await runOnce(step, seed, onPart);
    results.push(result);
    if (result.failed > 0) console.log(`to repeat this run: KVORUM_SEED=${seed} npm run verify -- ${step.name}`);
    const runMs = performance.now() - startMs;
    if (result.failed > 0 || performance.now() + runMs > endMs)
      return { ...sumOf(results), missed: results.flatMap(({ missed }) => missed) };
  }
}

/** Runs a step's program, and returns what it has reported. */
async function runOnce(step: Step, seed: string | undefined, onPart: (outcome: Outcome) => void): Promise<RunResult> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "kvorum-step-"));
  const file = join(folder.path, "report.jsonl");
  let knownParts = 0;
  const passOnParts = (): void => {
    const { parts } = readReport(file);
    for (const part of parts.slice(knownParts)) onPart(part);
    knownParts = parts.length;
  };
  const timer = setInterval(passOnParts, POLL_MS);
  const exitProblem = await runProgram(commandOf(step, seed), file);
  clearInterval(timer);
  passOnParts();
  const { total, parts, missed } = readReport(file);
  const problem = exitProblem ?? (step.isSetUp ? undefined : reportProblem(total));
  const { passed, failed } = total ?? sumOf(parts);
  if (problem !== undefined) console.log(`${step.name} ${problem}`);
  return { passed, failed: Math.max(failed, problem === undefined ? 0 : 1), missed };
}

function reportProblem(total: Counts | undefined): string | undefined {
  if (!total) return "left no report, so it counts as failed";
  return total.passed + total.failed === 0 ? "reported no test, so it counts as failed" : undefined;
}

/** Returns how the program ended, unless it exited with 0. */
function runProgram([command = "", ...args]: readonly string[], reportFile: string): Promise<string | undefined> {
  const child = spawn(command, args, {
    cwd: repositoryRoot,
    stdio: ["ignore", "inherit", "inherit"],
    env: {
      ...process.env,
      PATH: `${join(repositoryRoot, "node_modules/.bin")}:${process.env["PATH"] ?? ""}`,
      // The tests start hundreds of members from source. The compile cache halves their startup time.
      NODE_COMPILE_CACHE: join(cacheFolder(), "compile-cache"),
      FORCE_COLOR: "0",
      NO_COLOR: "1",
      KVORUM_TEST_REPORT: reportFile,
    },
  });
  return new Promise((resolve) => {
    child.on("error", ({ message }) => resolve(`did not start: ${message}`));
    child.on("exit", (code, signal) => resolve(code === 0 ? undefined : `ended with ${signal ?? String(code)}`));
  });
}

function formatOutcome(outcome: Outcome): string {
  const { name, failed, seconds } = outcome;
  return `${failed === 0 ? "ok  " : "FAIL"} ${name}: ${formatCounts(outcome)} (${String(seconds)} s)`;
}

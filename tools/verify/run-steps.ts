import { spawn } from "node:child_process";
import { stripVTControlCharacters } from "node:util";
import { join } from "node:path";
import { cacheFolder } from "../cache-folder.ts";
import { repositoryRoot } from "../repository-root.ts";
import { describeUnmetNeeds } from "./needs.ts";
import { StepOutput } from "./step-output.ts";
import type { Outcome } from "./step-results.ts";
import { commandOf, type Step } from "./step.ts";

/**
 * Runs the steps in order, and continues after a failure. A step that reports no test fails.
 * Reports each outcome as soon as it is known, unless a
 * set-up step has failed, because later steps may then test an old build. Prints the total counts on a separate last
 * line, and sets a nonzero exit code if anything failed.
 */
export async function runSteps(steps: readonly Step[], onOutcome: (outcome: Outcome) => void): Promise<void> {
  const sum = { passed: 0, failed: 0 };
  const rows: string[] = [];
  let isPrepared = true;
  const report = (outcome: Outcome): void => {
    if (isPrepared) onOutcome(outcome);
  };
  for (const [index, step] of steps.entries()) {
    console.log(`\n=== ${step.name} (${String(index + 1)} of ${String(steps.length)}): ${commandOf(step).join(" ")}`);
    for (const line of describeUnmetNeeds("This step", step.needs)) console.log(line);
    const startMs = performance.now();
    const { code, output } = await runStep(step, (part) => {
      if (step.parts) report({ ...part, name: `${step.name}/${part.name}` });
    });
    const { passed } = output;
    const isEmpty = passed + output.failed === 0 && step.isSetUp !== true;
    if (isEmpty) console.log(`${step.name} reported no test, so it counts as failed`);
    const failed = Math.max(output.failed, code !== 0 || isEmpty ? 1 : 0);
    sum.passed += passed;
    sum.failed += failed;
    const seconds = Math.round((performance.now() - startMs) / 1000);
    if (!step.parts) report({ name: step.name, passed, failed, seconds, missed: output.missed });
    if (step.isSetUp && failed > 0) isPrepared = false;
    const verdict = failed === 0 ? "ok  " : "FAIL";
    rows.push(`${verdict} ${step.name}: ${String(passed)} passed, ${String(failed)} failed (${String(seconds)} s)`);
    console.log(rows.at(-1));
  }
  console.log(`\n${rows.join("\n")}`);
  console.log(`${String(sum.passed)} passed, ${String(sum.failed)} failed`);
  process.exitCode = sum.failed === 0 ? 0 : 1;
}

function runStep(
  step: Step,
  onPart: (outcome: Outcome) => void,
): Promise<{ readonly code: number; readonly output: StepOutput }> {
  const [command = "", ...args] = commandOf(step);
  const child = spawn(command, args, {
    cwd: repositoryRoot,
    stdio: ["ignore", "pipe", "inherit"],
    env: {
      ...process.env,
      PATH: `${join(repositoryRoot, "node_modules/.bin")}:${process.env["PATH"] ?? ""}`,
      // The tests start hundreds of members from source. The compile cache halves their startup time.
      NODE_COMPILE_CACHE: join(cacheFolder(), "compile-cache"),
      FORCE_COLOR: "0",
      NO_COLOR: "1",
    },
  });
  const output = new StepOutput();
  const readLine = (line: string): void => {
    const part = output.read(stripVTControlCharacters(line));
    if (part) onPart(part);
  };
  let partialLine = "";
  child.stdout.on("data", (data: Buffer) => {
    process.stdout.write(data);
    const lines = (partialLine + data.toString()).split("\n");
    partialLine = lines.pop() ?? "";
    for (const line of lines) readLine(line);
  });
  return new Promise((resolve) => {
    child.on("close", (code) => {
      readLine(partialLine);
      resolve({ code: code ?? 1, output });
    });
  });
}

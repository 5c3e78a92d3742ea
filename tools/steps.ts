import { spawn } from "node:child_process";
import { stripVTControlCharacters } from "node:util";
import { join } from "node:path";
import { cacheFolder } from "./cache-folder.ts";
import { repositoryRoot } from "./repository-root.ts";

/**
 * One command of a test run. Its test counts are parsed from its summary lines. A step without a summary counts as one
 * test.
 */
export interface Step {
  readonly name: string;
  readonly command: readonly string[];
  /** Whether the step only prepares later steps. Such a step is counted only if it fails. */
  readonly isSetUp?: boolean;
}

interface Counts {
  passed: number;
  failed: number;
}

/** These match vitest's summary and the last line of this project's own test runners. */
const VITEST_SUMMARY = /^\s*Tests\s+(?:(\d+) failed \| )?(?:(\d+) passed)?/;
const RUNNER_SUMMARY = /^(\d+) passed, (\d+) failed$/;

/**
 * Runs the steps in order, and continues after a failure. Prints the total counts on a separate last line, and sets a
 * nonzero exit code if anything failed.
 */
export async function runSteps(steps: readonly Step[]): Promise<void> {
  const sum: Counts = { passed: 0, failed: 0 };
  const rows: string[] = [];
  for (const step of steps) {
    console.log(`\n=== ${step.name}: ${step.command.join(" ")}`);
    const startMs = performance.now();
    const { code, counts } = await runStep(step);
    if (code !== 0 && counts.failed === 0) counts.failed = 1;
    if (code === 0 && step.isSetUp !== true && counts.passed + counts.failed === 0) counts.passed = 1;
    sum.passed += counts.passed;
    sum.failed += counts.failed;
    const seconds = ((performance.now() - startMs) / 1000).toFixed(0);
    const verdict = counts.failed === 0 ? "ok  " : "FAIL";
    rows.push(
      `${verdict} ${step.name}: ${String(counts.passed)} passed, ${String(counts.failed)} failed (${seconds} s)`,
    );
    console.log(rows.at(-1));
  }
  console.log(`\n${rows.join("\n")}`);
  console.log(`${String(sum.passed)} passed, ${String(sum.failed)} failed`);
  process.exitCode = sum.failed === 0 ? 0 : 1;
}

function runStep(step: Step): Promise<{ readonly code: number; readonly counts: Counts }> {
  const [command = "", ...args] = step.command;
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
  const counts: Counts = { passed: 0, failed: 0 };
  let partialLine = "";
  child.stdout.on("data", (data: Buffer) => {
    process.stdout.write(data);
    const lines = (partialLine + data.toString()).split("\n");
    partialLine = lines.pop() ?? "";
    for (const line of lines) updateCounts(stripVTControlCharacters(line), counts);
  });
  return new Promise((resolve) => {
    child.on("close", (code) => {
      updateCounts(stripVTControlCharacters(partialLine), counts);
      resolve({ code: code ?? 1, counts });
    });
  });
}

function updateCounts(line: string, counts: Counts): void {
  const vitest = VITEST_SUMMARY.exec(line);
  const runnerSummary = RUNNER_SUMMARY.exec(line.trim());
  if (vitest) {
    counts.failed += Number(vitest[1] ?? 0);
    counts.passed += Number(vitest[2] ?? 0);
  } else if (runnerSummary) {
    // A runner's own total replaces the earlier counts.
    counts.passed = Number(runnerSummary[1]);
    counts.failed = Number(runnerSummary[2]);
  }
}

import type { Outcome } from "./step-results.ts";

/** These match vitest's summary and the last line of this project's own test runners. */
const VITEST_SUMMARY = /^\s*Tests\s+(?:(\d+) failed \| )?(?:(\d+) passed)?/;
const RUNNER_SUMMARY = /^(\d+) passed, (\d+) failed$/;
/** The line with which a runner ends one part of a step. */
const PART_SUMMARY = /^(?:ok {2}|FAIL) ([\w-]+): (\d+) passed, (\d+) failed \((\d+) s\)$/;
const MISSED_FIGURE = /^slow +(\S.*)/;

/** Collects the results of a step from the lines that it prints. */
export class StepOutput {
  passed = 0;
  failed = 0;
  /** The figures that were missed since the last part ended. */
  missed: string[] = [];

  /** Reads one line. If the line ends a part of the step, it returns the outcome of that part. */
  read(line: string): Outcome | undefined {
    const [vitest, runner, part] = [
      VITEST_SUMMARY.exec(line),
      RUNNER_SUMMARY.exec(line.trim()),
      PART_SUMMARY.exec(line),
    ];
    const figure = MISSED_FIGURE.exec(line)?.[1];
    if (figure !== undefined) this.missed.push(figure);
    if (vitest) {
      this.failed += Number(vitest[1] ?? 0);
      this.passed += Number(vitest[2] ?? 0);
    } else if (runner) {
      // A runner's own total replaces the earlier counts.
      this.passed = Number(runner[1]);
      this.failed = Number(runner[2]);
    }
    if (!part) return undefined;
    const [, name = "", passed, failed, seconds] = part;
    const missed = this.missed.splice(0);
    return { name, passed: Number(passed), failed: Number(failed), seconds: Number(seconds), missed };
  }
}

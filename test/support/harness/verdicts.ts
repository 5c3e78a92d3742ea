import { errorChainMessages } from "#/tools/error-chain-messages.ts";
import { addToReport, formatCounts, type Counts } from "#/tools/verify/step-report.ts";
import { checkFigure } from "./check-figure.ts";

/**
 * Counts the checks of a suite, a scenario or a benchmark. It prints each result immediately, and the totals at the
 * end. It adds the totals to the step's report. Figures are printed too, but never count as passed checks.
 */
export class Verdicts {
  #passed = 0;
  #failed = 0;

  /** Whether a check has failed so far. */
  get hasFailed(): boolean {
    return this.#failed > 0;
  }

  check(isPassed: boolean, description: string): boolean {
    if (isPassed) this.#passed++;
    else this.#failed++;
    console.log(`${isPassed ? "ok  " : "FAIL"} ${description}`);
    return isPassed;
  }

  /** Reports a figure that has a target. See `checkFigure`. */
  checkFigure(isMet: boolean, description: string): void {
    checkFigure(isMet, description, () => this.check(false, description));
  }

  /** Reports a figure that has no target, or a step that was reached. */
  report(description: string): void {
    console.log(`     ${description}`);
  }

  /** Runs a part whose result `npm run verify` records by itself, and adds its counts to the totals. */
  async part(name: string, run: (verdicts: Verdicts) => Promise<void>): Promise<void> {
    const startMs = performance.now();
    const part = new Verdicts();
    const totals = await part.#run(() => run(part));
    const seconds = Math.round((performance.now() - startMs) / 1000);
    addToReport({ kind: "part", name, ...totals, seconds });
    console.log(`${part.hasFailed ? "FAIL" : "ok  "} ${name}: ${formatCounts(totals)} (${String(seconds)} s)`);
    this.#passed += part.#passed;
    this.#failed += part.#failed;
  }

  /** Runs a program's main function, prints the totals and exits. The exit code is 0 only if nothing failed. */
  async conclude(run: () => Promise<void> | void): Promise<never> {
    // A suite that this one starts must not add its own totals to the report.
    delete process.env["KVORUM_TEST_REPORT"];
    const totals = await this.#run(run);
    addToReport({ kind: "total", ...totals });
    // An exit would drop the output that a pipe has not taken yet.
    await new Promise((resolve) => process.stdout.write(`${formatCounts(totals)}\n`, resolve));
    process.exit(this.hasFailed ? 1 : 0);
  }

  /** Returns the totals after a run. An exception counts as a failure, and so does a run that checked nothing. */
  async #run(run: () => Promise<void> | void): Promise<Counts> {
    try {
      await run();
    } catch (error) {
      console.error(error);
      this.check(false, `the run completed without an exception: ${errorChainMessages(error).join("\n  because: ")}`);
    }
    if (this.#passed + this.#failed === 0) this.check(false, "the run made at least one check");
    return { passed: this.#passed, failed: this.#failed };
  }
}

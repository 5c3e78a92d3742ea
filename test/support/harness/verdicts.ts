import { enforcesTimeLimits } from "./time-limit.ts";

/** Collects the checks of a long run. It prints each result immediately, and the totals at the end. */
export class Verdicts {
  #passed = 0;
  #failed = 0;
  #missed = 0;

  /** Whether a check has failed so far. */
  get hasFailed(): boolean {
    return this.#failed > 0;
  }

  get counts(): { readonly passed: number; readonly failed: number } {
    return { passed: this.#passed, failed: this.#failed };
  }

  check(isPassed: boolean, description: string): boolean {
    if (isPassed) this.#passed++;
    else this.#failed++;
    console.log(`${isPassed ? "ok  " : "FAIL"} ${description}`);
    return isPassed;
  }

  /**
   * Checks a measured figure that depends on the machine's speed. A miss is reported, and `npm run verify -- --status`
   * lists it. It fails the run only with `KVORUM_JUDGE_TIME=1`.
   */
  checkFigure(isMet: boolean, description: string): void {
    if (isMet || enforcesTimeLimits) this.check(isMet, description);
    else {
      this.#missed++;
      console.log(`slow ${description}`);
    }
  }

  /**
   * Runs a harness's main function, prints the totals and exits. An exception counts as one more failure. The exit code
   * is 0 only if at least one check ran and none failed.
   */
  async conclude(run: () => Promise<void>): Promise<never> {
    try {
      await run();
    } catch (error) {
      this.check(false, `the run completed without an exception: ${inspect(error)}`);
    }
    console.log(`${String(this.#passed)} passed, ${String(this.#failed)} failed`);
    process.exit(this.#failed === 0 && this.#passed + this.#missed > 0 ? 0 : 1);
  }
}

function inspect(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return `${error.stack ?? error.message}${error.cause === undefined ? "" : `\n  because: ${inspect(error.cause)}`}`;
}

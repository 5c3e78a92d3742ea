import { DefaultReporter, type TestModule, type TestSpecification } from "vitest/node";
import { addToReport } from "./step-report.ts";

const PROGRESS_INTERVAL_MS = 10_000;

/** Prints failures, the progress and a summary, and adds the total to the step's report. A single file gets all its lines. */
// oxlint-disable-next-line import/no-default-export -- Vitest loads the default export
export default class TestReporter extends DefaultReporter {
  #files = 0;
  #finishedFiles = 0;
  #lastProgressMs = performance.now();

  override onTestRunStart(specifications: readonly TestSpecification[]): void {
    super.onTestRunStart(specifications);
    this.#files = specifications.length;
  }

  protected override printTestModule(module: TestModule): void {
    if (this.#files === 1 || module.state() === "failed") super.printTestModule(module);
    this.#finishedFiles++;
    // A terminal has Vitest's own display of the progress.
    if (this.isTTY || performance.now() - this.#lastProgressMs < PROGRESS_INTERVAL_MS) return;
    this.#lastProgressMs = performance.now();
    this.log(`${String(this.#finishedFiles)} of ${String(this.#files)} test files have run`);
  }

  protected override printTestCase(...[moduleState, test]: Parameters<DefaultReporter["printTestCase"]>): void {
    if (this.#files === 1 || test.result().state === "failed") super.printTestCase(moduleState, test);
  }

  override onTestRunEnd(...args: Parameters<DefaultReporter["onTestRunEnd"]>): void {
    super.onTestRunEnd(...args);
    const states = args[0].flatMap((module) => [...module.children.allTests()].map((test) => test.result().state));
    const count = (wanted: string): number => states.filter((state) => state === wanted).length;
    // Vitest's exit code covers the errors outside the tests.
    addToReport({ kind: "total", passed: count("passed"), failed: count("failed") });
    if (!this.ctx.config.testNamePattern || states.length === 0 || count("skipped") < states.length) return;
    this.error("No test ran, because -t matches no title. It takes a regular expression, and letter case counts.");
    process.exitCode = 1;
  }
}

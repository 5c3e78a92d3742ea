import type { Reporter, TestModule } from "vitest/node";

/** Fails a run in which `-t` selects no test, which Vitest counts as a pass. */
// oxlint-disable-next-line import/no-default-export -- Vitest loads the default export
export default class TitleReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    if (tests.length === 0 || tests.some((test) => test.result().state !== "skipped")) return;
    console.error("No test ran, because -t matches no title. It takes a regular expression, and letter case counts.");
    process.exitCode = 1;
  }
}

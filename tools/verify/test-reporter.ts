import type { Reporter, TestModule } from "vitest/node";
import { addToReport } from "./step-report.ts";

/** Adds the total of a run of Vitest to the step's report. Vitest's exit code covers the errors outside the tests. */
// oxlint-disable-next-line import/no-default-export -- Vitest loads the default export
export default class StepReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const count = (state: "passed" | "failed"): number =>
      modules.flatMap((module) => [...module.children.allTests(state)]).length;
    addToReport({ kind: "total", passed: count("passed"), failed: count("failed") });
  }
}

import { cpuLabels } from "../shared/cpu-usage.ts";
import type { Figures, Workload } from "../shared/driver.ts";
import { formatNumber, type TableLayout } from "../shared/table.ts";
import { findTarget } from "./targets.ts";

/** The values that a step can measure, with their labels, in the order of their table rows. */
const FIGURES = {
  warmPerSecond: "per second, warm",
  firstPerSecond: "per second, first seconds",
  p99Ms: "p99, ms",
  ...cpuLabels("operation"),
  watcherLagMs: "watcher's lag at the end, ms",
  seconds: "time, s",
  longestWaitMs: "writer's longest wait, ms",
  diskReadMib: "read from the disk, MiB",
  anonymousMib: "anonymous memory afterwards, MiB",
  diskMib: "disk afterwards, MiB",
};

/** Returns the rows and targets of the production benchmark. */
export function productionLayout(workload: Workload): TableLayout {
  return {
    heading: "Step",
    labels: FIGURES,
    stableFigures: { warmPerSecond: "rate", cpuMicros: "cost", seconds: "cost" },
    target: (step, figure) => findTarget(step, figure, workload),
  };
}

/** Formats the main figure of a step for a progress line. */
export function mainFigure({ warmPerSecond, seconds = Number.NaN }: Figures): string {
  return warmPerSecond === undefined ? `${formatNumber(seconds)} s` : `${formatNumber(warmPerSecond)} per second`;
}

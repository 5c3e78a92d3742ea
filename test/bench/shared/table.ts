import { markdownTable } from "../report.ts";
import type { Figures, Workload } from "./driver.ts";
import { summarizeFigure, type Sample } from "./summary.ts";
import { isMet, findTarget, type Target } from "../production/targets.ts";

/** The values that a step can measure, with their labels, in the order of their table rows. */
const FIGURES = {
  warmPerSecond: "per second, warm",
  firstPerSecond: "per second, first seconds",
  p99Ms: "p99, ms",
  cpuMicros: "server CPU per operation, µs",
  watcherLagMs: "watcher's lag at the end, ms",
  seconds: "time, s",
  longestWaitMs: "writer's longest wait, ms",
  anonymousMib: "anonymous memory afterwards, MiB",
  diskMib: "disk afterwards, MiB",
};

/** The rows and targets of one benchmark's table. */
export interface TableLayout {
  /** The heading of the first column, which holds the samples' steps. */
  readonly heading: string;
  /** The label of each figure, in the order of the rows. */
  readonly labels: Readonly<Record<string, string>>;
  readonly target: (step: string, figure: string) => Target | undefined;
}

/** Renders the table of the production benchmark. */
export function resultTable(samples: readonly Sample[], servers: readonly string[], workload: Workload): string {
  const target = (step: string, figure: string): Target | undefined => findTarget(step, figure, workload);
  return comparisonTable(samples, servers, { heading: "Step", labels: FIGURES, target });
}

/** Renders one row for each figure of each step. The first server is the baseline for the ratios. */
export function comparisonTable(samples: readonly Sample[], servers: readonly string[], layout: TableLayout): string {
  const [baseline = "", ...others] = servers;
  const rows = [...Map.groupBy(samples, ({ step }) => step)].flatMap(([step, stepSamples]) =>
    Object.entries(layout.labels)
      .filter(([figure]) => stepSamples[0]?.figures[figure] !== undefined)
      .map(([figure, label], index) => {
        const target = layout.target(step, figure);
        const summaries = servers.map((server) => summarizeFigure(stepSamples, figure, server, baseline));
        return [
          index === 0 ? step : "",
          label,
          ...summaries.map(({ value }) => formatNumber(value)),
          ...summaries.slice(1).map(({ ratio }) => ratioCell(ratio, target)),
          target ? `${target.bound} ${target.ratio.toFixed(1)}` : "",
        ];
      }),
  );
  const ratios = others.map((server) => `${server} ÷ ${baseline}`);
  return markdownTable([layout.heading, "Figure", ...servers, ...ratios, "Target"], rows);
}

/** Formats the main figure of a step for a progress line. */
export function mainFigure({ warmPerSecond, seconds = Number.NaN }: Figures): string {
  return warmPerSecond === undefined ? `${formatNumber(seconds)} s` : `${formatNumber(warmPerSecond)} per second`;
}

function ratioCell(ratio: number | undefined, target: Target | undefined): string {
  if (ratio === undefined) return "";
  return target && !isMet(target, ratio) ? `${ratio.toFixed(2)} **missed**` : ratio.toFixed(2);
}

/** Formats a number with three significant digits, or as a whole number if it is 100 or more. */
export function formatNumber(value: number): string {
  return value.toLocaleString("en-US", value < 100 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 });
}

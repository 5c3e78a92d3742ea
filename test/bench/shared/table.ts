import type { Verdicts } from "../../support/harness/verdicts.ts";
import { summarizeFigure, type Sample } from "./summary.ts";

/** A bound for the ratio Kvorum ÷ etcd. */
export interface Target {
  readonly bound: "at least" | "at most";
  readonly ratio: number;
}

/** The part of `Verdicts` that receives each figure that has a target. */
export type FigureVerdicts = Pick<Verdicts, "checkFigure">;

/** The rows and targets of one benchmark's table. */
export interface TableLayout {
  /** The heading of the first column, which holds the samples' steps. */
  readonly heading: string;
  /** The label of each figure, in the order of the rows. */
  readonly labels: Readonly<Record<string, string>>;
  readonly target: (step: string, figure: string) => Target | undefined;
}

/** Renders one row for each figure of each step, and checks the targets. The first server is the baseline for the ratios. */
export function comparisonTable(
  samples: readonly Sample[],
  servers: readonly string[],
  layout: TableLayout,
  verdicts: FigureVerdicts,
): string {
  const [baseline = "", ...others] = servers;
  const ratios = others.map((server) => `${server} ÷ ${baseline}`);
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
          ...summaries
            .slice(1)
            .map(({ ratio }, column) =>
              ratio === undefined
                ? ""
                : ratioCell(verdicts, `${step}, ${label}, ${ratios[column] ?? ""}`, ratio, target),
            ),
          target ? `${target.bound} ${target.ratio.toFixed(1)}` : "",
        ];
      }),
  );
  return markdownTable([layout.heading, "Figure", ...servers, ...ratios, "Target"], rows);
}

/** Formats a ratio. If it has a target, this function also checks it, and marks a miss. */
export function ratioCell(verdicts: FigureVerdicts, name: string, ratio: number, target?: Target, digits = 2): string {
  const text = ratio.toFixed(digits);
  if (!target) return text;
  const isMet = target.bound === "at least" ? ratio >= target.ratio : ratio <= target.ratio;
  verdicts.checkFigure(isMet, `${name}: ${text}, ${target.bound} ${String(target.ratio)}`);
  return isMet ? text : `${text} **missed**`;
}

export function markdownTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  return [header, header.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

/** Formats a number with three significant digits, or as a whole number if it is 100 or more. */
export function formatNumber(value: number): string {
  return value.toLocaleString("en-US", value < 100 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 });
}

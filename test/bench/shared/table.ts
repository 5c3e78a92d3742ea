import type { Verdicts } from "#/test/support/harness/verdicts.ts";

/** A bound for the ratio of Kvorum's figure to another server's. */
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
  /** The targets for figures of Kvorum that are not compared with another server. */
  readonly limits?: Readonly<Record<string, Target>>;
  /**
   * The figures that count failures. A row has the total of all rounds, because a median would hide a bad round. The
   * target is to have no more than the first server, whose count is often zero and so gives no ratio.
   */
  readonly failureCounts?: readonly string[];
  /** The figures that repeat well enough to be judged against an earlier commit. A rate must not fall, and a cost must not rise. */
  readonly stableFigures?: Readonly<Record<string, "rate" | "cost">>;
}

/** Formats a ratio. If it has a target, this function also checks it, and marks a miss. */
export function ratioCell(
  verdicts: FigureVerdicts,
  name: string,
  ratio: number,
  target?: Target,
  text = ratio.toFixed(2),
): string {
  if (!target) return text;
  const isMet = meetsTarget(ratio, target);
  verdicts.checkFigure(isMet, `${name}: ${text}, ${target.bound} ${String(target.ratio)}`);
  return isMet ? text : `${text} **missed**`;
}

export function meetsTarget(ratio: number, target: Target): boolean {
  return target.bound === "at least" ? ratio >= target.ratio : ratio <= target.ratio;
}

export function markdownTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  return [header, header.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

/** Formats a number with three significant digits, or as a whole number if it is 100 or more. */
export function formatNumber(value: number): string {
  return value.toLocaleString("en-US", value < 100 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 });
}

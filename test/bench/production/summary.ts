import { median } from "../report.ts";
import type { Figures } from "./driver.ts";

/** What one server reached in one step of one round. */
export interface Sample {
  readonly round: number;
  readonly server: string;
  readonly step: string;
  readonly figures: Figures;
}

/** One figure of one server over all rounds. */
export interface Summary {
  readonly value: number;
  /** The median of the ratios to the baseline in the same round. Undefined if the baseline was zero in every round. */
  readonly ratio: number | undefined;
}

/** Summarizes one figure from the samples of one step. */
export function summarizeFigure(samples: readonly Sample[], figure: string, server: string, baseline: string): Summary {
  const own = samples.filter((sample) => sample.server === server);
  const valueOf = (sample: Sample | undefined): number => sample?.figures[figure] ?? Number.NaN;
  const baselineOf = (round: number): number =>
    valueOf(samples.find((sample) => sample.server === baseline && sample.round === round));
  const ratios = own.map((sample) => valueOf(sample) / baselineOf(sample.round)).filter(Number.isFinite);
  return { value: median(own.map(valueOf)), ratio: ratios.length > 0 ? median(ratios) : undefined };
}

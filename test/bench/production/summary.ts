import { median } from "../report.ts";
import type { Figures } from "./driver.ts";

/** One server's results for one step of one round. */
export interface Sample {
  readonly round: number;
  readonly server: string;
  readonly step: string;
  readonly figures: Figures;
}

/** One measured value (a figure) of one server, summarized as the median over all rounds. */
export interface Summary {
  readonly value: number;
  /**
   * The median of the per-round ratios to the baseline server's value. Undefined if no round has a finite ratio, for
   * example because the baseline was always zero.
   */
  readonly ratio: number | undefined;
}

/** Summarizes one figure from the samples of one step. */
export function summarizeFigure(samples: readonly Sample[], figure: string, server: string, baseline: string): Summary {
  const serverSamples = samples.filter((sample) => sample.server === server);
  const figureValue = (sample: Sample | undefined): number => sample?.figures[figure] ?? Number.NaN;
  const baselineValue = (round: number): number =>
    figureValue(samples.find((sample) => sample.server === baseline && sample.round === round));
  const ratios = serverSamples
    .map((sample) => figureValue(sample) / baselineValue(sample.round))
    .filter(Number.isFinite);
  return { value: median(serverSamples.map(figureValue)), ratio: ratios.length > 0 ? median(ratios) : undefined };
}

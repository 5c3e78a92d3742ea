import { median } from "../report.ts";
import type { Figures } from "./driver.ts";
import { pooledPercentile, type Histogram } from "./histogram.ts";

/** One server's results for one step of one round. */
export interface Sample {
  readonly round: number;
  readonly server: string;
  readonly step: string;
  readonly figures: Figures;
  /** The latencies behind each p99 that is pooled over the rounds, by the name of the figure. */
  readonly histograms?: Readonly<Record<string, Histogram>>;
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

/**
 * Summarizes one figure from the samples of one step. For a figure with histograms, the value is the p99 of all rounds'
 * latencies together, and the ratio is that of the two pooled values.
 */
export function summarizeFigure(samples: readonly Sample[], figure: string, server: string, baseline: string): Summary {
  if (samples.some(({ histograms }) => histograms?.[figure] !== undefined)) {
    const value = pooledP99(samples, figure, server);
    const ratio = value / pooledP99(samples, figure, baseline);
    return { value, ratio: Number.isFinite(ratio) ? ratio : undefined };
  }
  const serverSamples = samples.filter((sample) => sample.server === server);
  const figureValue = (sample: Sample | undefined): number => sample?.figures[figure] ?? Number.NaN;
  const baselineValue = (round: number): number =>
    figureValue(samples.find((sample) => sample.server === baseline && sample.round === round));
  const ratios = serverSamples
    .map((sample) => figureValue(sample) / baselineValue(sample.round))
    .filter(Number.isFinite);
  return { value: median(serverSamples.map(figureValue)), ratio: ratios.length > 0 ? median(ratios) : undefined };
}

function pooledP99(samples: readonly Sample[], figure: string, server: string): number {
  const histograms = samples
    .filter((sample) => sample.server === server)
    .map((sample) => sample.histograms?.[figure] ?? {});
  return pooledPercentile(histograms, 99);
}

import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { Disturbance } from "./disturbance.ts";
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
  /** The interference during the step, if the benchmark observes it. */
  readonly disturbance?: Disturbance | undefined;
}

/** One measured value (a figure) of one server, summarized as the median over all rounds. */
export interface Summary {
  readonly value: number;
  /**
   * The median of the per-round ratios to the baseline server's value. Undefined if the baseline was zero in a round,
   * because the other rounds alone could name the wrong leader.
   */
  readonly ratio: number | undefined;
  /** The lowest and the highest of the per-round ratios, if there are several. */
  readonly range?: readonly [lowest: number, highest: number];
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
  const value = median(serverSamples.map(figureValue));
  if (serverSamples.some(({ round }) => baselineValue(round) === 0)) return { value, ratio: undefined };
  const ratios = serverSamples
    .map((sample) => figureValue(sample) / baselineValue(sample.round))
    .filter(Number.isFinite);
  return {
    value,
    ratio: ratios.length > 0 ? median(ratios) : undefined,
    ...(ratios.length > 1 && { range: [Math.min(...ratios), Math.max(...ratios)] }),
  };
}

/**
 * Checks that a finished step has figures, and that each is a number. A figure is not one if the driver left out its
 * input, or if the step completed no operation.
 */
export function checkMeasured(verdicts: Pick<Verdicts, "check">, figures: Figures, description: string): void {
  const invalid = Object.keys(figures).filter((figure) => !Number.isFinite(figures[figure]));
  const problem = invalid.length > 0 ? `, with no value for ${invalid.join(", ")}` : "";
  verdicts.check(Object.keys(figures).length > 0 && invalid.length === 0, description + problem);
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : (upper + (sorted[middle - 1] ?? upper)) / 2;
}

function pooledP99(samples: readonly Sample[], figure: string, server: string): number {
  const histograms = samples
    .filter((sample) => sample.server === server)
    .map((sample) => sample.histograms?.[figure] ?? {});
  return pooledPercentile(histograms, 99);
}

import type { Distribution } from "../../../lib/base/distribution.ts";
import type { LabeledDistribution, LabeledValue, Metrics } from "../../../lib/ports/metrics.ts";

/** One row in a table of metrics: the name, the help text, and a function that reads the value at each scrape. */
export type MetricRow = readonly [name: string, help: string, read: () => number | readonly LabeledValue[]];

/** One row in a table of histograms without labels: the name, the help text and the distribution. */
export type HistogramRow = readonly [name: string, help: string, distribution: Distribution];

/** Registers tables of counters, gauges and histograms. */
export function registerRows(
  metrics: Metrics,
  rows: {
    readonly counters?: readonly MetricRow[];
    readonly gauges?: readonly MetricRow[];
    readonly histograms?: readonly HistogramRow[];
  },
): void {
  const { counters = [], gauges = [], histograms = [] } = rows;
  for (const [name, help, read] of counters) metrics.counterFunc(name, help, read);
  for (const [name, help, read] of gauges) metrics.gaugeFunc(name, help, read);
  for (const [name, help, distribution] of histograms)
    metrics.histogramFunc(name, help, () => [{ labels: {}, distribution }]);
}

/** Returns the series for a distribution, or an empty list until it has its first observation. */
export function seriesIfObserved(
  labels: LabeledDistribution["labels"],
  distribution: LabeledDistribution["distribution"],
): readonly LabeledDistribution[] {
  return distribution.count > 0 ? [{ labels, distribution }] : [];
}

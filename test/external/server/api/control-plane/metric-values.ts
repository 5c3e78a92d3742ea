import { sampleLines } from "#/operator/types/metrics-text.ts";

/** Returns the values of one metric on a Prometheus page, keyed by their labels as printed. */
export function metricValues(page: string, name: string): ReadonlyMap<string, number> {
  const values = new Map<string, number>();
  for (const sample of sampleLines(page)) {
    if (sample.name === name && sample.labels !== undefined) values.set(sample.labels, sample.value);
  }
  return values;
}

/** Returns the sum of the values whose labels contain the string `label`. */
export function metricSum(values: ReadonlyMap<string, number>, label = ""): number {
  return [...values].reduce((sum, [labels, value]) => (labels.includes(label) ? sum + value : sum), 0);
}

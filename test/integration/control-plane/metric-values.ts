import { sampleLines } from "../../../operator/types/metrics-text.ts";

/** One metric of a Prometheus page: its value by its labels as they are printed. */
export function metricValues(page: string, name: string): ReadonlyMap<string, number> {
  const values = new Map<string, number>();
  for (const sample of sampleLines(page)) {
    if (sample.name === name && sample.labels !== undefined) values.set(sample.labels, sample.value);
  }
  return values;
}

/** The sum of those whose labels hold a text. */
export function metricSum(values: ReadonlyMap<string, number>, label = ""): number {
  return [...values].reduce((sum, [labels, value]) => (labels.includes(label) ? sum + value : sum), 0);
}

import { sampleLabels, sampleLines } from "#/operator/types/metrics-text.ts";

/** One series of a counter, or of a histogram. */
export interface Counter {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/**
 * Counters whose values are only ever added up, so a series may occur several times. The counters of two processes are
 * combined by concatenating them.
 */
export type Counters = readonly Counter[];

/** Returns the series of a Prometheus page whose names begin with one of the prefixes. */
export function parseCounters(page: string, prefixes: readonly string[]): Counters {
  const lines = page.split("\n").filter((line) => prefixes.some((prefix) => line.startsWith(prefix)));
  return sampleLines(lines.join("\n")).map((line) => ({
    name: line.name,
    labels: sampleLabels(line),
    value: line.value,
  }));
}

/** Returns the increase between two readings. */
export function increase(before: Counters, after: Counters): Counters {
  return [...after, ...before.map((counter) => ({ ...counter, value: -counter.value }))];
}

/** Adds up the series of one metric that have the given labels. */
export function sumOf(counters: Counters, name: string, labels: Counter["labels"] = {}): number {
  const wanted = Object.entries(labels);
  return counters
    .filter((counter) => counter.name === name && wanted.every(([label, text]) => counter.labels[label] === text))
    .reduce((sum, { value }) => sum + value, 0);
}

/** Adds up the series of one metric by a key that is derived from their labels. */
export function sumsBy(
  counters: Counters,
  name: string,
  keyOf: (labels: Counter["labels"]) => string | undefined,
): ReadonlyMap<string, number> {
  const sums = new Map<string, number>();
  for (const counter of counters) {
    const key = counter.name === name ? keyOf(counter.labels) : undefined;
    if (key !== undefined) sums.set(key, (sums.get(key) ?? 0) + counter.value);
  }
  return sums;
}

/** Returns a part as a percentage of the whole, or 0 if the whole is empty. */
export function percentOf(part: number, whole: number): number {
  return whole === 0 ? 0 : (100 * part) / whole;
}

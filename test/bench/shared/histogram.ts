/** Counts of latencies by bucket. A bucket's name is its middle in milliseconds. */
export type Histogram = Readonly<Record<string, number>>;

/**
 * Returns the smallest bucket that at least `percent` of all the histograms' samples do not exceed, or NaN if there are
 * no samples.
 */
export function pooledPercentile(histograms: readonly Histogram[], percent: number): number {
  const buckets = histograms
    .flatMap((histogram) => Object.entries(histogram))
    .map(([name, count]) => ({ ms: Number(name), count }))
    .toSorted((a, b) => a.ms - b.ms);
  let remaining = Math.ceil((buckets.reduce((sum, { count }) => sum + count, 0) * percent) / 100);
  for (const { ms, count } of buckets) {
    remaining -= count;
    if (remaining <= 0) return ms;
  }
  return Number.NaN;
}

/** Older outages are forgotten. At worst, a lease then lives longer. */
const MAX_OUTAGES = 64;

/**
 * The periods in which a leader could not receive renewals. A process pause and an impairment may cover the same time,
 * which must postpone expiry only once.
 */
export class Outages {
  /** Disjoint periods, oldest first. */
  #periods: readonly (readonly [fromMs: number, toMs: number])[] = [];

  /** Adds an outage that ends now, and returns how much of it no earlier one has covered. */
  add(sinceMs: number, nowMs: number): number {
    const earlier = this.#periods.filter(([, toMs]) => toMs < sinceMs);
    const overlapping = this.#periods.slice(earlier.length);
    const startMs = Math.min(sinceMs, overlapping[0]?.[0] ?? sinceMs);
    this.#periods = [...earlier.slice(1 - MAX_OUTAGES), [startMs, nowMs]];
    return overlapping.reduce((restMs, [fromMs, toMs]) => restMs - (toMs - fromMs), nowMs - startMs);
  }
}

/**
 * The maximum number of leases that may expire within one second after a leader change. It is three quarters of the
 * revoke rate.
 */
const EXPIRIES_PER_SECOND = 750;

/**
 * Chooses the expiries of the leases that a new leader inherits. They all restart at the same moment, so some get more
 * time: no second may hold more expiries than the cluster can revoke.
 */
export class ExpirySpreader {
  readonly #startMs: number;
  /** The number of expiries in each second after the start. */
  readonly #counts = new Map<number, number>();
  /** For each second that is full, the later second at which the last search for a free one ended. */
  readonly #overflows = new Map<number, number>();

  constructor(startMs: number) {
    this.#startMs = startMs;
  }

  /** Returns the expiry for one more lease with this TTL. */
  nextExpiryMs(ttlSeconds: number): number {
    let second = this.#overflows.get(ttlSeconds) ?? ttlSeconds;
    // A checkpoint may hold a number so large that adding one does not change it.
    while (this.#counts.get(second) === EXPIRIES_PER_SECOND && Number.isSafeInteger(second)) second++;
    if (second > ttlSeconds) this.#overflows.set(ttlSeconds, second);
    this.#counts.set(second, (this.#counts.get(second) ?? 0) + 1);
    return this.#startMs + second * 1000;
  }
}

/**
 * The maximum number of inherited leases that are scheduled to expire in the same second. It is three quarters of the
 * rate at which the leader revokes expired leases.
 */
const EXPIRIES_PER_SECOND = 750;

/**
 * Chooses the expiry times of the leases that a new leader inherits. Their TTLs all restart at the same moment, so many
 * leases could expire together. Some are therefore extended, so that leases do not expire faster than the cluster can
 * revoke them.
 */
export class ExpirySpreader {
  readonly #startMs: number;
  /** The number of expiries in each second after the start. */
  readonly #counts = new Map<number, number>();
  /**
   * Maps a second that is full to the later second that was last used in its place, so that the next search starts
   * there.
   */
  readonly #overflows = new Map<number, number>();

  constructor(startMs: number) {
    this.#startMs = startMs;
  }

  /** Returns the expiry for one more lease with this TTL. */
  nextExpiryMs(ttlSeconds: number): number {
    let second = this.#overflows.get(ttlSeconds) ?? ttlSeconds;
    // A checkpointed TTL may be so large that adding one does not change it, which would make this loop infinite.
    while (this.#counts.get(second) === EXPIRIES_PER_SECOND && Number.isSafeInteger(second)) second++;
    if (second > ttlSeconds) this.#overflows.set(ttlSeconds, second);
    this.#counts.set(second, (this.#counts.get(second) ?? 0) + 1);
    return this.#startMs + second * 1000;
  }
}

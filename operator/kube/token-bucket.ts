/** The size of a bucket, and the rate at which it refills. */
export interface TokenBucketLimits {
  readonly burst: number;
  readonly perSecond: number;
}

/** A token bucket rate limiter. Callers pass in the current time. */
export class TokenBucket {
  readonly #limits: TokenBucketLimits;
  #tokens: number;
  #refilledMs: number;

  constructor(limits: TokenBucketLimits, nowMs: number) {
    this.#limits = limits;
    this.#tokens = limits.burst;
    this.#refilledMs = nowMs;
  }

  /** Takes a token even if the bucket is empty. Returns how many milliseconds the caller must wait before using it. */
  reserve(nowMs: number): number {
    this.#refill(nowMs);
    this.#tokens--;
    return this.#tokens >= 0 ? 0 : (-this.#tokens / this.#limits.perSecond) * 1000;
  }

  /** Takes a token if one is available, and returns whether it did. */
  tryTake(nowMs: number): boolean {
    this.#refill(nowMs);
    if (this.#tokens < 1) return false;
    this.#tokens--;
    return true;
  }

  #refill(nowMs: number): void {
    const gained = (Math.max(0, nowMs - this.#refilledMs) / 1000) * this.#limits.perSecond;
    this.#tokens = Math.min(this.#limits.burst, this.#tokens + gained);
    this.#refilledMs = nowMs;
  }
}

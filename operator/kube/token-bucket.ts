/** So many at once, so many a second afterwards. */
export interface TokenBucketLimits {
  readonly burst: number;
  readonly perSecond: number;
}

/** Says when the next one may go. Time is told to it. */
export class TokenBucket {
  readonly #limits: TokenBucketLimits;
  #tokens: number;
  #refilledMs: number;

  constructor(limits: TokenBucketLimits, nowMs: number) {
    this.#limits = limits;
    this.#tokens = limits.burst;
    this.#refilledMs = nowMs;
  }

  /** Takes one, now or on credit: how long to wait for it. */
  reserve(nowMs: number): number {
    this.#refill(nowMs);
    this.#tokens--;
    return this.#tokens >= 0 ? 0 : (-this.#tokens / this.#limits.perSecond) * 1000;
  }

  /** Takes one if there is one. */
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

import type { Clock, Timer } from "../ports/clock.ts";
import { MAX_RESUMED_RATE_WAITERS, RATE_BURST_SECONDS } from "./limits.ts";

/** The part of a clock that rate limits use. */
export type RateClock = Pick<Clock, "monotonicMs" | "after">;

/** A request that waits for one rate limit. */
export interface RateWaiter {
  readonly amount: number;
  /** Called when the amount has been taken for this waiter. */
  readonly resume: () => void;
}

/**
 * A token bucket, and the requests that wait for it in order of arrival. An amount that exceeds the burst needs a full
 * bucket, and leaves a debt for which later requests wait.
 */
export class RateLimit {
  readonly #clock: RateClock;
  readonly #waiters = new Set<RateWaiter>();
  #perSecond: number;
  #tokens: number;
  #refilledAtMs: number;
  #isLifted = false;
  /** Fires when the first waiter's amount is expected to be available. */
  #timer: Timer | undefined;

  constructor(clock: RateClock, perSecond: number) {
    this.#clock = clock;
    this.#perSecond = perSecond;
    this.#tokens = this.burst;
    this.#refilledAtMs = clock.monotonicMs();
  }

  get perSecond(): number {
    return this.#perSecond;
  }

  /** The capacity of the bucket. */
  get burst(): number {
    return this.#perSecond * RATE_BURST_SECONDS;
  }

  get waiting(): number {
    return this.#waiters.size;
  }

  get hasDebt(): boolean {
    return this.#shortfall(0) > 0;
  }

  /** Whether this limit is in the state of a new one. */
  get isIdle(): boolean {
    return this.#waiters.size === 0 && this.#shortfall(this.burst) <= 0;
  }

  /** Takes an amount if it is available and no request is waiting. */
  tryTake(amount: number): boolean {
    if (this.#waiters.size > 0 || this.#shortfall(amount) > 0) return false;
    this.#tokens -= amount;
    return true;
  }

  /** Takes an amount that has already been used, even if that leaves a debt. */
  take(amount: number): void {
    this.#refill();
    this.#tokens -= amount;
  }

  /** Returns an amount that was taken but not used. */
  refund(amount: number): void {
    this.take(-amount);
    this.#schedule();
  }

  /** Changes the rate, also for the current waiters. Undefined lifts the limit permanently. */
  setRate(perSecond: number | undefined): void {
    this.#refill();
    if (perSecond === undefined) this.#isLifted = true;
    else this.#perSecond = perSecond;
    this.#schedule();
  }

  enqueue(waiter: RateWaiter): void {
    this.#waiters.add(waiter);
    if (this.#waiters.size === 1) this.#schedule();
  }

  remove(waiter: RateWaiter): void {
    const [first] = this.#waiters;
    this.#waiters.delete(waiter);
    if (waiter === first) this.#schedule();
  }

  /** Returns the number of tokens that are missing for an amount. It is at most 0 if the amount is available. */
  #shortfall(amount: number): number {
    this.#refill();
    return this.#isLifted ? 0 : Math.min(amount, this.burst) - this.#tokens;
  }

  #refill(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#tokens = Math.min(this.burst, this.#tokens + ((nowMs - this.#refilledAtMs) * this.#perSecond) / 1000);
    this.#refilledAtMs = nowMs;
  }

  #schedule(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#waiters.size === 0) return;
    const [first] = this.#waiters;
    const delayMs = Math.ceil((1000 * this.#shortfall(first?.amount ?? 0)) / this.#perSecond);
    this.#timer = this.#clock.after(Math.max(0, delayMs), this.#resumeWaiters);
  }

  readonly #resumeWaiters = (): void => {
    let resumed = 0;
    for (const waiter of this.#waiters) {
      if (resumed++ === MAX_RESUMED_RATE_WAITERS || this.#shortfall(waiter.amount) > 0) break;
      this.#tokens -= waiter.amount;
      this.#waiters.delete(waiter);
      waiter.resume();
    }
    this.#schedule();
  };
}

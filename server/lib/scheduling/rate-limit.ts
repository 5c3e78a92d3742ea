import type { Clock, Timer } from "../ports/clock.ts";
import { MAX_RESUMED_RATE_WAITERS, RATE_BURST_SECONDS } from "./limits.ts";

/** An amount is small if it is at most this share of the burst. */
const SMALL_AMOUNT_SHARE = 1 / 32;
/** The share of the rate that small amounts get while large ones wait, or have left a debt. */
const RESERVE_RATE_SHARE = 1 / 2;
/** The capacity of the reserve, as a share of the burst. */
const RESERVE_BURST_SHARE = 1 / 4;

/** The part of a clock that rate limits use. */
export type RateClock = Pick<Clock, "monotonicMs" | "after">;

/** A request that waits for one rate limit. */
export interface RateWaiter {
  readonly amount: number;
  /** Called when the amount has been taken for this waiter. */
  readonly resume: () => void;
}

type Size = "small" | "large";
const SIZES: readonly Size[] = ["small", "large"];

/**
 * A token bucket, and the requests that wait for it. An amount that exceeds the burst needs a full bucket, and leaves a
 * debt for which later requests wait.
 *
 * Small and large amounts wait in separate queues, each in order of arrival, so that neither size starves the other. A
 * second bucket, the reserve, lets small amounts pass large waiters and debts at half of the rate. The main bucket pays
 * for those amounts too, so the total keeps to the rate.
 */
export class RateLimit {
  readonly #clock: RateClock;
  readonly #waiters: Readonly<Record<Size, Set<RateWaiter>>> = { small: new Set(), large: new Set() };
  #perSecond: number;
  #tokens: number;
  #reserve: number;
  #refilledAtMs: number;
  #isLifted = false;
  /** Fires when the amount of the first waiter in one of the queues is expected to be available. */
  #timer: Timer | undefined;

  constructor(clock: RateClock, perSecond: number) {
    this.#clock = clock;
    this.#perSecond = perSecond;
    this.#tokens = this.burst;
    this.#reserve = this.burst * RESERVE_BURST_SHARE;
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
    return this.#waiters.small.size + this.#waiters.large.size;
  }

  get hasDebt(): boolean {
    return this.#delaySeconds(0, "large") > 0;
  }

  /** Whether no request is waiting and the bucket is full. */
  get isIdle(): boolean {
    return this.waiting === 0 && this.#delaySeconds(this.burst, "large") <= 0;
  }

  /** Returns the length of the queue in which an amount would wait. */
  queueLength(amount: number): number {
    return this.#waiters[this.#sizeOf(amount)].size;
  }

  /** Takes an amount if it is available and no request is waiting in its queue. */
  tryTake(amount: number): boolean {
    const size = this.#sizeOf(amount);
    if (this.#waiters[size].size > 0 || this.#delaySeconds(amount, size) > 0) return false;
    this.#charge(amount, size);
    return true;
  }

  /**
   * Takes an amount that has already been used, even if that leaves a debt. `admittedAmount` is the estimate with which
   * its request was admitted. If that was small, the reserve pays too.
   */
  take(amount: number, admittedAmount = Infinity): void {
    this.#refill();
    this.#charge(amount, this.#sizeOf(admittedAmount));
  }

  /** Returns an amount that was taken but not used. */
  refund(amount: number): void {
    this.take(-amount, amount);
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
    const queue = this.#waiters[this.#sizeOf(waiter.amount)];
    queue.add(waiter);
    if (queue.size === 1) this.#schedule();
  }

  remove(waiter: RateWaiter): void {
    // The rate may have changed since the waiter's queue was chosen.
    const queue = this.#waiters.small.has(waiter) ? this.#waiters.small : this.#waiters.large;
    const [first] = queue;
    queue.delete(waiter);
    if (waiter === first) this.#schedule();
  }

  #sizeOf(amount: number): Size {
    return amount <= this.burst * SMALL_AMOUNT_SHARE ? "small" : "large";
  }

  #charge(amount: number, size: Size): void {
    this.#tokens -= amount;
    if (size === "large") return;
    this.#reserve -= amount;
    // Small amounts may use the whole rate while no large one wants it, and owe the reserve nothing for that.
    if (this.#tokens >= 0 && this.#waiters.large.size === 0) this.#reserve = Math.max(0, this.#reserve);
  }

  /** Returns the time until an amount is available. It is at most 0 if the amount is available now. */
  #delaySeconds(amount: number, size: Size): number {
    this.#refill();
    if (this.#isLifted) return 0;
    const bucketDelay = (Math.min(amount, this.burst) - this.#tokens) / this.#perSecond;
    if (size === "large") return bucketDelay;
    const missingReserve = Math.min(amount, this.burst * RESERVE_BURST_SHARE) - this.#reserve;
    const reserveDelay = missingReserve / (this.#perSecond * RESERVE_RATE_SHARE);
    return this.#waiters.large.size > 0 ? reserveDelay : Math.min(bucketDelay, reserveDelay);
  }

  #refill(): void {
    const nowMs = this.#clock.monotonicMs();
    const added = ((nowMs - this.#refilledAtMs) * this.#perSecond) / 1000;
    this.#tokens = Math.min(this.burst, this.#tokens + added);
    this.#reserve = Math.min(this.burst * RESERVE_BURST_SHARE, this.#reserve + added * RESERVE_RATE_SHARE);
    this.#refilledAtMs = nowMs;
  }

  #schedule(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.waiting === 0) return;
    const delays = SIZES.map((size) => {
      const [first] = this.#waiters[size];
      return first ? this.#delaySeconds(first.amount, size) : Infinity;
    });
    this.#timer = this.#clock.after(Math.max(0, Math.ceil(1000 * Math.min(...delays))), this.#resumeWaiters);
  }

  readonly #resumeWaiters = (): void => {
    for (const size of SIZES) {
      let resumed = 0;
      for (const waiter of this.#waiters[size]) {
        if (resumed++ === MAX_RESUMED_RATE_WAITERS || this.#delaySeconds(waiter.amount, size) > 0) break;
        this.#charge(waiter.amount, size);
        this.#waiters[size].delete(waiter);
        waiter.resume();
      }
    }
    this.#schedule();
  };
}

import { must } from "../base/assert.ts";
import type { Timer } from "../ports/clock.ts";
import { MAX_RATE_WAIT_MS, MAX_RATE_WAITERS } from "./limits.ts";
import type { RateClock, RateLimit, RateWaiter } from "./rate-limit.ts";
import type { WaitingMemory } from "./waiting-memory.ts";

/** The amount that a request needs from one rate limit. */
export interface RateCharge {
  readonly limit: RateLimit;
  readonly amount: number;
}

/** The reason why a wait ended without admitting its request. */
export type RateFailure = "canceled" | "timeout" | "queue-full" | "blocks-others";

/** The result of a wait. `charge` is the one at which the request waited last. */
export interface RateOutcome<Charge> {
  readonly failure: RateFailure | undefined;
  readonly charge: Charge;
  /** The time that the request spent in each queue. */
  readonly delays: readonly { readonly charge: Charge; readonly ms: number }[];
}

/** The clock and the memory that all waits of a member share. */
export interface RateWaitDependencies {
  readonly clock: RateClock;
  readonly memory: WaitingMemory;
}

/** Takes the charges in order, from index `from`. Returns the index of the first that must wait, or their number. */
export function takeAvailable(charges: readonly RateCharge[], from = 0): number {
  let index = from;
  for (let charge = charges[index]; charge?.limit.tryTake(charge.amount); charge = charges[index]) index++;
  return index;
}

/**
 * One request's wait for its remaining charges. It passes the limits one after the other, and is in one queue at a
 * time, so it blocks only requests that need the same limit. A failed wait refunds all that the request has taken.
 */
export class RateWait<Charge extends RateCharge> {
  readonly #dependencies: RateWaitDependencies;
  readonly #charges: readonly Charge[];
  readonly #bytes: number;
  readonly #result = Promise.withResolvers<RateOutcome<Charge>>();
  readonly #delays: { readonly charge: Charge; readonly ms: number }[] = [];
  readonly #deadline: Timer;
  /** The index of the charge for which the request is waiting. */
  #index: number;
  #queued: (RateWaiter & { readonly sinceMs: number }) | undefined;

  /** `index` is the result of `takeAvailable`, and `bytes` is the memory that the request holds. */
  constructor(dependencies: RateWaitDependencies, charges: readonly Charge[], index: number, bytes: number) {
    this.#dependencies = dependencies;
    this.#charges = charges;
    this.#index = index;
    this.#bytes = bytes;
    this.#deadline = dependencies.clock.after(MAX_RATE_WAIT_MS, () => this.abort("timeout"));
    this.#enqueue();
  }

  get outcome(): Promise<RateOutcome<Charge>> {
    return this.#result.promise;
  }

  /** Ends the wait at once. Does nothing if it has already ended. */
  abort(failure: RateFailure): void {
    if (!this.#queued) return;
    this.#charge.limit.remove(this.#queued);
    this.#leaveQueue();
    this.#finish(failure);
  }

  get #charge(): Charge {
    return must(this.#charges[this.#index]);
  }

  #enqueue(): void {
    const { clock, memory } = this.#dependencies;
    const { limit, amount } = this.#charge;
    if (limit.queueLength(amount) >= MAX_RATE_WAITERS || !memory.tryAdd(limit, this.#bytes))
      return this.#finish("queue-full");
    this.#queued = { amount, resume: this.#resume, sinceMs: clock.monotonicMs() };
    limit.enqueue(this.#queued);
  }

  readonly #resume = (): void => {
    this.#leaveQueue();
    const next = takeAvailable(this.#charges, this.#index + 1);
    if (next === this.#charges.length) return this.#finish(undefined);
    this.#index = next;
    this.#enqueue();
  };

  #leaveQueue(): void {
    const { clock, memory } = this.#dependencies;
    memory.remove(this.#charge.limit, this.#bytes);
    this.#delays.push({ charge: this.#charge, ms: clock.monotonicMs() - must(this.#queued).sinceMs });
    this.#queued = undefined;
  }

  #finish(failure: RateFailure | undefined): void {
    this.#deadline.cancel();
    if (failure) for (const { limit, amount } of this.#charges.slice(0, this.#index)) limit.refund(amount);
    this.#result.resolve({ failure, charge: this.#charge, delays: this.#delays });
  }
}

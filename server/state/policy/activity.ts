import { RateLimit, type RateClock } from "../../lib/scheduling/rate-limit.ts";
import type { LimitName, Limits } from "./policy.ts";

/** The names of the limits that have a token bucket. */
export type PerSecondName = Extract<LimitName, `${string}PerSecond`>;

/**
 * The traffic of one account on this member. A policy change or a snapshot replaces the accounts, and each new account
 * takes over the activity of its predecessor.
 */
export class Activity {
  /** The keys and bytes that this member's proposals in flight may add. */
  pendingKeys = 0;
  pendingBytes = 0;
  /** The number of requests that are waiting for a rate limit, or whose response has yet to be counted. */
  openRequests = 0;
  /** The number of open watches. */
  watches = 0;
  /** The number of existing leases that were granted through this member, and of the grants in flight. */
  leases = 0;
  /** The totals of the admitted requests. */
  requests = 0;
  readBytes = 0;
  writtenBytes = 0;
  /** The requests that waited for one of this account's limits, and their total delay. */
  delayedRequests = 0;
  delayMs = 0;
  /** The number of refused requests, by the limit that they exceeded. */
  readonly refusals: Partial<Record<LimitName, number>> = {};
  #limits: Limits = {};
  #hasRates = false;
  /** The token buckets. Each is created when a request first needs it. */
  #rateLimits: Map<PerSecondName, RateLimit> | undefined;

  constructor(limits: Limits = {}) {
    this.setLimits(limits);
  }

  /** The limits in force. A request that began under an earlier policy finds the current ones here. */
  get limits(): Limits {
    return this.#limits;
  }

  /** Whether a request can have to wait for this account. */
  get hasRates(): boolean {
    return this.#hasRates;
  }

  /**
   * Whether no request or watch depends on this object and every token bucket is full, so that an account without keys
   * can be dropped.
   */
  get isIdle(): boolean {
    if (this.pendingKeys !== 0 || this.pendingBytes !== 0 || this.openRequests > 0 || this.watches > 0) return false;
    return !this.#rateLimits || [...this.#rateLimits.values()].every((limit) => limit.isIdle);
  }

  /** Applies the limits of a new policy. Debts stay, and the waiting requests continue at the new rates. */
  setLimits(limits: Limits): void {
    this.#limits = limits;
    this.#hasRates =
      (limits.requestsPerSecond ?? limits.readBytesPerSecond ?? limits.writeBytesPerSecond) !== undefined;
    for (const [name, limit] of this.#rateLimits ?? []) {
      limit.setRate(limits[name]);
      if (limits[name] === undefined) this.#rateLimits?.delete(name);
    }
  }

  /** Returns the token bucket of a limit, or undefined if the account does not have that limit. */
  rateLimit(name: PerSecondName, clock: RateClock): RateLimit | undefined {
    const perSecond = this.#limits[name];
    if (perSecond === undefined) return undefined;
    this.#rateLimits ??= new Map();
    let limit = this.#rateLimits.get(name);
    if (!limit) this.#rateLimits.set(name, (limit = new RateLimit(clock, perSecond)));
    return limit;
  }

  countRefusal(limit: LimitName): void {
    this.refusals[limit] = (this.refusals[limit] ?? 0) + 1;
  }
}

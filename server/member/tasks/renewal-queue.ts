import type { LeaseId } from "../../lib/base/ids.ts";
import type { Clock, Timer } from "../../lib/ports/clock.ts";
import type { BatchedRenewal } from "../../lib/ports/network.ts";
import { WaitingRenewals, type Renewal } from "./waiting-renewals.ts";

/** The longest time for which a renewal waits for others to share its call. */
export const MAX_FILL_MS = 5;

export interface RenewalQueueOptions {
  readonly clock: Clock;
  readonly maxLeasesPerCall: number;
  readonly maxCalls: number;
  /** Calls the leader, and resolves with one result for each lease, in order. */
  readonly send: (ids: readonly LeaseId[]) => Promise<readonly BatchedRenewal[]>;
}

type Batch = readonly Renewal<BatchedRenewal>[];

/**
 * Groups renewals into calls to the leader.
 *
 * A call fills for `MAX_FILL_MS`. That would slow down clients that send each renewal after the previous response. A
 * call therefore leaves at once if it has exactly as many leases as were under way at the last response.
 */
export class RenewalQueue {
  readonly #options: RenewalQueueOptions;
  readonly #waiting = new WaitingRenewals<BatchedRenewal>();
  readonly #calls = new Set<Batch>();
  #expectedLeases = 1;
  #fillTimer: Timer | undefined;
  #isScheduled = false;

  constructor(options: RenewalQueueOptions) {
    this.#options = options;
  }

  /** Resolves with the lease's result. If a call fails, its renewals and all waiting ones reject with its error. */
  add(id: LeaseId): Promise<BatchedRenewal> {
    const result = this.#waiting.add(id);
    this.#schedule();
    return result;
  }

  /** Rejects every renewal that is waiting or in flight. */
  fail(error: unknown): void {
    for (const renewals of this.#calls) for (const { result } of renewals) result.reject(error);
    this.#waiting.rejectAll(error);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0 || this.#calls.size >= this.#options.maxCalls) return;
    this.#isScheduled = true;
    this.#options.clock.nextIteration(this.#flushIfComplete);
  }

  readonly #flushIfComplete = (): void => {
    const { clock, maxLeasesPerCall } = this.#options;
    const { length } = this.#waiting;
    this.#isScheduled = false;
    if (length === this.#expectedLeases || length >= maxLeasesPerCall) this.#flush();
    else if (length > 0) this.#fillTimer ??= clock.after(MAX_FILL_MS, this.#flush);
  };

  readonly #flush = (): void => {
    const { maxCalls, maxLeasesPerCall } = this.#options;
    this.#fillTimer?.cancel();
    this.#fillTimer = undefined;
    while (this.#waiting.length > 0 && this.#calls.size < maxCalls)
      void this.#call(this.#waiting.take(maxLeasesPerCall));
  };

  async #call(renewals: Batch): Promise<void> {
    this.#calls.add(renewals);
    try {
      const results = await this.#options.send(renewals.map(({ id }) => id));
      for (const [position, result] of results.entries()) renewals[position]?.result.resolve(result);
    } catch (error) {
      for (const { result } of renewals) result.reject(error);
      // Behind calls that time out one after another, the waiting renewals would miss their deadlines.
      this.#waiting.rejectAll(error);
    }
    this.#expectedLeases = this.#waiting.length;
    for (const { length } of this.#calls) this.#expectedLeases += length;
    this.#calls.delete(renewals);
    this.#schedule();
  }
}

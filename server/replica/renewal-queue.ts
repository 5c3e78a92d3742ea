import { Fifo } from "../base/fifo.ts";
import { IdMap } from "../base/id-map.ts";
import type { LeaseId } from "../base/ids.ts";
import type { Clock, Timer } from "../ports/clock.ts";

/** The longest time for which a renewal waits for others to share its call. */
export const MAX_FILL_MS = 5;

export interface RenewalQueueOptions<T> {
  readonly clock: Clock;
  readonly maxLeasesPerCall: number;
  readonly maxCalls: number;
  /** Calls the leader, and resolves with one result for each lease, in order. */
  readonly send: (ids: readonly LeaseId[]) => Promise<readonly T[]>;
}

interface Renewal<T> {
  readonly id: LeaseId;
  readonly result: PromiseWithResolvers<T>;
}

/**
 * Groups renewals into calls to the leader. A renewal only joins a call that has not left yet, because the leader must
 * restart the TTL after the client has sent it.
 *
 * A call fills for `MAX_FILL_MS`. That would slow down clients that send each renewal after the previous response. A
 * call therefore leaves at once if it has exactly as many leases as were under way at the last response.
 */
export class RenewalQueue<T> {
  readonly #options: RenewalQueueOptions<T>;
  readonly #waiting = new Fifo<Renewal<T>>();
  readonly #waitingById = new IdMap<Renewal<T>>();
  readonly #calls = new Set<readonly Renewal<T>[]>();
  #expectedLeases = 1;
  #fillTimer: Timer | undefined;
  #isScheduled = false;

  constructor(options: RenewalQueueOptions<T>) {
    this.#options = options;
  }

  /** Resolves with the lease's result. If a call fails, its renewals and all waiting ones reject with its error. */
  add(id: LeaseId): Promise<T> {
    let renewal = this.#waitingById.get(id);
    if (!renewal) {
      renewal = { id, result: Promise.withResolvers<T>() };
      this.#waiting.push(renewal);
      this.#waitingById.set(id, renewal);
      this.#schedule();
    }
    return renewal.result.promise;
  }

  /** Rejects every renewal that is waiting or in flight. */
  fail(error: unknown): void {
    for (const renewals of this.#calls) this.#reject(renewals, error);
    this.#reject(this.#take(Infinity), error);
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
    while (this.#waiting.length > 0 && this.#calls.size < maxCalls) void this.#call(this.#take(maxLeasesPerCall));
  };

  async #call(renewals: readonly Renewal<T>[]): Promise<void> {
    this.#calls.add(renewals);
    try {
      const results = await this.#options.send(renewals.map(({ id }) => id));
      for (const [position, result] of results.entries()) renewals[position]?.result.resolve(result);
    } catch (error) {
      this.#reject(renewals, error);
      // Behind calls that time out one after another, the waiting renewals would miss their deadlines.
      this.#reject(this.#take(Infinity), error);
    }
    this.#expectedLeases = this.#waiting.length;
    for (const { length } of this.#calls) this.#expectedLeases += length;
    this.#calls.delete(renewals);
    this.#schedule();
  }

  #take(limit: number): readonly Renewal<T>[] {
    const taken: Renewal<T>[] = [];
    while (taken.length < limit) {
      const renewal = this.#waiting.take();
      if (!renewal) break;
      this.#waitingById.delete(renewal.id);
      taken.push(renewal);
    }
    return taken;
  }

  #reject(renewals: readonly Renewal<T>[], error: unknown): void {
    for (const { result } of renewals) result.reject(error);
  }
}

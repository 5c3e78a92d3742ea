import { Fifo } from "../../lib/base/fifo.ts";
import { IdMap } from "../../lib/base/id-map.ts";
import type { LeaseId } from "../../lib/base/ids.ts";

/** A renewal, and the result that its clients wait for. */
export interface Renewal<T> {
  readonly id: LeaseId;
  readonly result: PromiseWithResolvers<T>;
}

/**
 * A queue of renewals that have not left for the leader. Those of one lease share a place. A renewal never joins one
 * that has left, because the leader must restart the TTL after the client has sent it.
 */
export class WaitingRenewals<T> {
  readonly #queue = new Fifo<Renewal<T>>();
  readonly #byId = new IdMap<Renewal<T>>();

  get length(): number {
    return this.#queue.length;
  }

  add(id: LeaseId): Promise<T> {
    let renewal = this.#byId.get(id);
    if (!renewal) {
      renewal = { id, result: Promise.withResolvers<T>() };
      this.#queue.push(renewal);
      this.#byId.set(id, renewal);
    }
    return renewal.result.promise;
  }

  /** Removes the oldest renewals, up to `limit`. */
  take(limit: number): readonly Renewal<T>[] {
    const taken: Renewal<T>[] = [];
    while (taken.length < limit) {
      const renewal = this.#queue.take();
      if (!renewal) break;
      this.#byId.delete(renewal.id);
      taken.push(renewal);
    }
    return taken;
  }

  rejectAll(error: unknown): void {
    for (const { result } of this.take(Infinity)) result.reject(error);
  }
}

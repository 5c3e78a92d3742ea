import { DomainError } from "../../lib/base/domain-error.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import { PeerCallError } from "../../lib/ports/peer-call-error.ts";
import { Semaphore } from "../../lib/scheduling/semaphore.ts";

/** The maximum number of concurrent calls, and therefore of connections, to one peer URL. */
export const MAX_CALLS = 32;
/** The maximum number of calls that may wait for a free connection. */
export const MAX_WAITING_CALLS = 10_000;

/** Limits the calls to one peer URL, so that requests forwarded by a follower cannot exhaust the leader's file descriptors. */
export class CallLimiter {
  readonly #clock: Clock;
  readonly #slots = new Semaphore(MAX_CALLS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs a call once a connection is free. Rejects with the fault "too-many-requests" if the queue is full, and with a
   * PeerCallError if the deadline passes while the call is queued.
   */
  async run<T>(deadlineMs: number, call: () => Promise<T>): Promise<T> {
    if (!this.#slots.tryAcquire()) {
      if (this.#slots.waiting >= MAX_WAITING_CALLS) throw new DomainError("too-many-requests");
      const hasSlot = await this.#slots.acquireBy(deadlineMs, this.#clock);
      if (!hasSlot) throw new PeerCallError("timed out waiting for other calls to the same peer");
    }
    try {
      return await call();
    } finally {
      // The connection becomes free one event-loop iteration later, and the next call can then reuse it.
      this.#clock.nextIteration(() => this.#slots.release());
    }
  }
}

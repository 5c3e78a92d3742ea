import type { ConnectionAccount } from "./connection-account.ts";
import { BLOCKED_ADMIT_MS, BLOCKED_REFUSE_MS } from "./limits.ts";
import type { RequestReservation } from "./request-reservation.ts";

/**
 * Finds the connections on which no request may wait. HAProxy stops reading a client's whole connection while one of its
 * streams waits, so the admitted requests and the lease renewals on it receive nothing.
 */
export class BlockedConnections {
  /** The longest time for which each connection has been blocked. It is kept while the connection has requests. */
  readonly #longestMs = new Map<ConnectionAccount, number>();
  /** The memory that stays free if all admitted requests arrive. */
  #roomBytes = 0;

  get isEmpty(): boolean {
    return this.#longestMs.size === 0;
  }

  poll(held: Iterable<RequestReservation>, waiting: Iterable<RequestReservation>, freeBytes: number): void {
    for (const connection of this.#longestMs.keys())
      if (connection.ledger.requestBytes === 0) this.#longestMs.delete(connection);
    this.#roomBytes = freeBytes;
    const silentMs = new Map<ConnectionAccount, number>();
    for (const { connection, request, stalledMs, outstandingBytes } of held) {
      this.#roomBytes -= outstandingBytes;
      if (request.isIncomplete) silentMs.set(connection, Math.min(stalledMs, silentMs.get(connection) ?? Infinity));
    }
    for (const { connection } of waiting) {
      const blockedMs = Math.max(silentMs.get(connection) ?? 0, this.#longestMs.get(connection) ?? 0);
      if (blockedMs >= BLOCKED_ADMIT_MS) this.#longestMs.set(connection, blockedMs);
    }
  }

  /** Decides about a waiting request. One that is admitted takes its part of the free memory. */
  decide({ connection, bytes }: RequestReservation): "admit" | "refuse" | "wait" {
    const blockedMs = this.#longestMs.get(connection);
    if (blockedMs === undefined) return "wait";
    if (bytes > this.#roomBytes) return blockedMs >= BLOCKED_REFUSE_MS ? "refuse" : "wait";
    this.#roomBytes -= bytes;
    return "admit";
  }
}

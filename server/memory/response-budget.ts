import { must } from "../base/assert.ts";
import { DomainError, type Fault } from "../base/domain-error.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Logger } from "../ports/logger.ts";
import {
  MAX_WAIT_MS,
  MAX_WAITERS_PER_HOST,
  RESPONSE_POLL_MS,
  SMALL_RESPONSE_BYTES,
  STALL_MS,
  STALL_MS_PER_BYTE,
  type MemoryLimits,
} from "./limits.ts";
import type { ResponseConsumer } from "./response-consumer.ts";

/** The minimum interval between two warnings about responses that are too large. */
const WARNING_INTERVAL_MS = 10_000;
const TOO_LARGE_REMEDY = "read the range in pages (limit) or with RangeStream, or give the member more memory";

type Limits = Pick<MemoryLimits, "responseBudgetBytes" | "maxResponseBytes">;

interface Reservation {
  bytes: number;
  /**
   * The number of polls in which this reservation has blocked other responses. It is reset when the reservation grows.
   */
  blockingPolls: number;
}

interface Waiter {
  readonly consumer: ResponseConsumer;
  readonly bytes: number;
  readonly deadlineMs: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** The reservations of one host, and its waiters in order of arrival. */
class HostShare {
  bytes = 0;
  readonly reservations = new Map<ResponseConsumer, Reservation>();
  readonly waiters = new Map<ResponseConsumer, Waiter>();
}

/**
 * Limits the memory of large reads from the store. A request of a few bytes can ask for the whole keyspace. A read
 * therefore reserves memory here before it loads its records, and keeps the reservation until its response is sent.
 *
 * The budget, `responseBudgetBytes`, is divided equally among the client hosts that have reservations. A read that
 * would exceed its host's share waits. To make space for a waiting read, the member cancels calls whose clients are not
 * reading their responses.
 *
 * A read reserves memory in several steps, so reads could deadlock. To prevent that, one read at a time may exceed its
 * host's share. This also makes it possible to build a response that is larger than a share.
 *
 * `ClientMemory` counts the same response again once it is in a connection's buffers. The two classes cannot share one
 * counter. This class counts a response in full until its call finishes. `ClientMemory` counts at most half of the
 * budget for it, and releases the bytes as the socket drains.
 */
export class ResponseBudget {
  readonly #limits: Limits;
  readonly #clock: Clock;
  readonly #logger: Logger | undefined;
  /** The shares by host, in the order in which the hosts get to exceed their share. */
  readonly #shares = new Map<string, HostShare>();
  /** The only call that may currently exceed its host's share. */
  #overLimitConsumer: ResponseConsumer | undefined;
  /** The poll timer, which runs while there are waiters. */
  #timer: Timer | undefined;
  #nextWarningMs = -Infinity;

  constructor(limits: Limits, clock: Clock, logger?: Logger) {
    this.#logger = logger;
    this.#limits = limits;
    this.#clock = clock;
  }

  /**
   * Adds `bytes` to a response's reservation, which lasts until the call finishes. Returns undefined if the memory is
   * available immediately, and a promise otherwise. The promise rejects with too-many-requests if too many reads are
   * waiting or the wait times out, with response-too-large, or with canceled if the call has finished.
   */
  reserve(consumer: ResponseConsumer, bytes: number): Promise<void> | undefined {
    const share = this.#register(consumer);
    const totalBytes = bytes * consumer.copies;
    if (!share) return rejectWith("canceled");
    const neededBytes = must(share.reservations.get(consumer)).bytes + totalBytes;
    if (neededBytes > this.#limits.maxResponseBytes) return Promise.reject(this.#tooLargeError(consumer, neededBytes));
    if (this.#tryReserve(share, consumer, totalBytes)) return undefined;
    if (share.waiters.size >= MAX_WAITERS_PER_HOST) return rejectWith("too-many-requests");
    this.#timer ??= this.#clock.every(RESPONSE_POLL_MS, () => this.#poll());
    return new Promise((resolve, reject) => {
      const deadlineMs = this.#clock.monotonicMs() + MAX_WAIT_MS;
      share.waiters.set(consumer, { consumer, bytes: totalBytes, deadlineMs, resolve, reject });
    });
  }

  /**
   * Adds `bytes` to a reservation regardless of the limits. Use it for the response to a write that has already been
   * applied, because that response must neither wait nor be rejected.
   */
  reserveUnconditionally(consumer: ResponseConsumer, bytes: number): void {
    const share = this.#register(consumer);
    if (share) addToReservation(share, consumer, bytes * consumer.copies);
  }

  /**
   * Creates the error for a response that exceeds the limit. Also logs it, because the administrator may have to fix
   * the cause.
   */
  #tooLargeError({ host }: ResponseConsumer, neededBytes: number): DomainError {
    const [needed, limit] = [Math.ceil(neededBytes), Math.floor(this.#limits.maxResponseBytes)];
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#nextWarningMs) {
      this.#nextWarningMs = nowMs + WARNING_INTERVAL_MS;
      const fields = { remote: host, "needed-bytes": needed, "limit-bytes": limit, remedy: TOO_LARGE_REMEDY };
      this.#logger?.warn("refused a response that is too large for this member's memory", fields);
    }
    const detail =
      `(${String(needed)} vs. ${String(limit)}): the response needs at least that many bytes of memory, ` +
      `and one response may use a quarter of the member's memory; ${TOO_LARGE_REMEDY}`;
    return new DomainError("response-too-large", { detail });
  }

  /**
   * Creates an empty reservation for the call if it has none. Returns the share of the call's host, or undefined if the
   * call has already finished.
   */
  #register(consumer: ResponseConsumer): HostShare | undefined {
    const share = this.#shares.get(consumer.host) ?? new HostShare();
    if (share.reservations.has(consumer)) return share;
    this.#shares.set(consumer.host, share);
    share.reservations.set(consumer, { bytes: 0, blockingPolls: 0 });
    consumer.onFinished(() => this.#release(share, consumer));
    return share.reservations.has(consumer) ? share : undefined;
  }

  #tryReserve(share: HostShare, consumer: ResponseConsumer, bytes: number): boolean {
    // Small responses may use up to twice the host's share, so that they do not wait behind large ones.
    const shareBytes = (this.#limits.responseBudgetBytes / this.#shares.size) * (bytes <= SMALL_RESPONSE_BYTES ? 2 : 1);
    if (bytes > 0 && share.bytes + bytes > shareBytes) {
      this.#overLimitConsumer ??= consumer;
      if (this.#overLimitConsumer !== consumer) return false;
    }
    addToReservation(share, consumer, bytes);
    return true;
  }

  #release(share: HostShare, consumer: ResponseConsumer): void {
    share.bytes -= must(share.reservations.get(consumer)).bytes;
    share.reservations.delete(consumer);
    if (share.reservations.size === 0) this.#shares.delete(consumer.host);
    if (this.#overLimitConsumer === consumer) this.#overLimitConsumer = undefined;
    share.waiters.get(consumer)?.reject(new DomainError("canceled"));
    share.waiters.delete(consumer);
    this.#admitWaiters();
  }

  /** Resumes the waiters whose reservations fit, in order of arrival within each host. */
  #admitWaiters(): void {
    for (const [host, share] of this.#shares) {
      let hasExceededShare = false;
      for (const { consumer, bytes, resolve } of share.waiters.values()) {
        if (!this.#tryReserve(share, consumer, bytes)) break;
        hasExceededShare ||= this.#overLimitConsumer === consumer;
        share.waiters.delete(consumer);
        resolve();
      }
      if (!hasExceededShare) continue;
      // Move the host to the end, so that another host is the next to exceed its share.
      this.#shares.delete(host);
      this.#shares.set(host, share);
      return;
    }
  }

  /** Cancels stalled calls that block a waiter, and rejects waiters whose deadline has passed. */
  #poll(): void {
    const nowMs = this.#clock.monotonicMs();
    const sharesWithWaiters = [...this.#shares.values()].filter((share) => share.waiters.size > 0);
    if (sharesWithWaiters.length === 0) {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
    for (const { reservations, waiters } of this.#shares.values()) {
      const isBlocking = (consumer: ResponseConsumer): boolean =>
        !waiters.has(consumer) &&
        (waiters.size > 0 || (consumer === this.#overLimitConsumer && sharesWithWaiters.length > 0));
      const stalled = [...reservations].filter(
        ([consumer, reservation]) => isBlocking(consumer) && countPollAndCheckStall(reservation),
      );
      for (const [consumer] of stalled) consumer.abort();
    }
    for (const share of sharesWithWaiters) {
      for (const { consumer, deadlineMs, reject } of share.waiters.values()) {
        if (deadlineMs > nowMs) break;
        share.waiters.delete(consumer);
        reject(new DomainError("too-many-requests"));
      }
    }
  }
}

function addToReservation(share: HostShare, consumer: ResponseConsumer, bytes: number): void {
  const reservation = must(share.reservations.get(consumer));
  reservation.bytes += bytes;
  reservation.blockingPolls = 0;
  share.bytes += bytes;
}

/**
 * Counts one more poll in which a reservation has blocked others, and returns whether its client has run out of time to
 * read the response. Stalls are measured in polls, so that a pause of this process does not count against a client.
 */
function countPollAndCheckStall(reservation: Reservation): boolean {
  return ++reservation.blockingPolls * RESPONSE_POLL_MS > STALL_MS + reservation.bytes * STALL_MS_PER_BYTE;
}

function rejectWith(fault: Fault): Promise<never> {
  return Promise.reject(new DomainError(fault));
}

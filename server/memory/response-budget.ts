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

/** Refusals of responses that are too large are logged at most this often. */
const WARNING_INTERVAL_MS = 10_000;
const TOO_LARGE_REMEDY = "read the range in pages (limit) or with RangeStream, or give the member more memory";

type Limits = Pick<MemoryLimits, "responseBudgetBytes" | "maxResponseBytes">;

interface Reservation {
  bytes: number;
  /** The number of polls since the reservation last grew in which other responses waited for it. */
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
 * Bounds the memory of large reads from the store. A request of a few bytes can ask for the whole keyspace, so a read reserves
 * memory here before it loads its records, and keeps it until the response is sent. Hosts have equal shares. A read that exceeds
 * its host's share waits, and calls whose clients do not read their responses are canceled in its favor.
 *
 * A read reserves in several steps, so reads could deadlock. To prevent that, one read at a time may overdraw its host's share.
 * The overdraft is also how a response that is larger than a share is built.
 *
 * `ClientMemory` counts the same response again once it is in a connection's buffers. The two cannot use one ledger: this one counts a
 * response in full until its call finishes, while that one caps it at half the budget and releases it as the socket drains.
 */
export class ResponseBudget {
  readonly #limits: Limits;
  readonly #clock: Clock;
  readonly #logger: Logger | undefined;
  /** In the order in which the hosts get the overdraft. */
  readonly #shares = new Map<string, HostShare>();
  /** The one response that may exceed its host's share. */
  #overLimitConsumer: ResponseConsumer | undefined;
  /** Runs while there are waiters. */
  #timer: Timer | undefined;
  #nextWarningMs = -Infinity;

  constructor(limits: Limits, clock: Clock, logger?: Logger) {
    this.#logger = logger;
    this.#limits = limits;
    this.#clock = clock;
  }

  /**
   * Reserves `bytes` more for a response until its call finishes. Returns undefined if they are available immediately, and a promise
   * otherwise. The promise rejects with too-many-requests, with response-too-large, or with canceled if the call has finished.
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

  /** Counts a response that can neither wait nor be refused, because its write has already been applied. */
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

  /** Returns the share of the consumer's host, or undefined if the call has already finished. */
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

  /** Resumes the waiters that fit, in order of arrival within each host. */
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
      // Move the host to the end, so that another host gets the next overdraft.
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

/** Counts one poll. Stalls are measured in polls, so that a pause of this process does not count against a client. */
function countPollAndCheckStall(reservation: Reservation): boolean {
  return ++reservation.blockingPolls * RESPONSE_POLL_MS > STALL_MS + reservation.bytes * STALL_MS_PER_BYTE;
}

function rejectWith(fault: Fault): Promise<never> {
  return Promise.reject(new DomainError(fault));
}

import { ChurnMap } from "../base/churn-map.ts";
import { FairQueue } from "../base/fair-queue.ts";
import type { Clock } from "../ports/clock.ts";
import { BlockedConnections } from "./blocked-connections.ts";
import type { ConnectionAccount } from "./connection-account.ts";
import {
  BUDGET_PER_WIDE_CONNECTION_BYTES,
  EVICTION_TARGET,
  MAX_ADMITTED_CALLS,
  MAX_RUNNING_REQUEST_MS,
  SMALL_REQUEST_BYTES,
  STALL_MS,
} from "./limits.ts";
import type { RequestReservation } from "./request-reservation.ts";

/**
 * Limits the memory of the requests in progress, by making further ones wait. The transport slows the sender of a
 * waiting request.
 *
 * A request reserves its whole size at once, and keeps it until its call finishes. An admitted request can therefore
 * always complete, and half-received requests cannot deadlock.
 *
 * One connection's large requests may fill the budget. Other requests may exceed it, so that a flood delays mostly
 * itself (see `#maxBudgets`).
 */
export class RequestBudget {
  /** The factor by which the budget has shrunk, because connections take most of the memory. */
  scale = 1;
  readonly #fullBudgetBytes: number;
  readonly #clock: Pick<Clock, "nextIteration">;
  readonly #held = new ChurnMap<RequestReservation, RequestReservation>();
  readonly #queue = new FairQueue<RequestReservation>();
  /** The same reservations as in `#queue`, in order of arrival. */
  readonly #waiting = new Set<RequestReservation>();
  readonly #wideConnections = new Set<ConnectionAccount>();
  /** The bytes of each connection's slow requests, as of the last poll. */
  readonly #slowBytes = new Map<ConnectionAccount, number>();
  readonly #blocked = new BlockedConnections();
  #heldBytes = 0;
  /** The part of the held bytes that small requests have. */
  #smallBytes = 0;
  #isAdmitScheduled = false;

  constructor(budgetBytes: number, clock: Pick<Clock, "nextIteration">) {
    this.#fullBudgetBytes = budgetBytes;
    this.#clock = clock;
  }

  get waiting(): ReadonlySet<RequestReservation> {
    return this.#waiting;
  }

  /** Whether requests may have to wait again soon. */
  get isBusy(): boolean {
    return this.#heldBytes >= this.#budgetBytes / 2 || !this.#queue.isEmpty;
  }

  /** Checks whether the budget is full for a connection that has a request in progress or waiting. */
  holdsBack(connection: ConnectionAccount): boolean {
    if (this.#heldBytes < this.#budgetBytes && !this.#isAtOwnLimit(connection)) return false;
    return connection.ledger.requestBytes > 0 || this.#queue.firstOf(connection.link.host, connection) !== undefined;
  }

  /**
   * Returns true once for a connection that sends large requests. Only some connections may have wide windows, because
   * each can then send more before it is told to wait.
   */
  grantWideWindows(connection: ConnectionAccount): boolean {
    if (connection.ledger.requestBytes <= SMALL_REQUEST_BYTES || this.#wideConnections.has(connection)) return false;
    if (connection.isClosed) return false;
    if (this.#wideConnections.size * BUDGET_PER_WIDE_CONNECTION_BYTES >= this.#budgetBytes) return false;
    this.#wideConnections.add(connection);
    return true;
  }

  /** Frees the wide windows of a closed connection for another. */
  forget(connection: ConnectionAccount): void {
    this.#wideConnections.delete(connection);
  }

  /** Admits a new reservation, or queues it. It overtakes its connection's queue only if it is small and that is not. */
  add(reservation: RequestReservation): void {
    const first = this.#queue.firstOf(reservation.host, reservation.connection);
    const isNext = !first || (reservation.isSmall && !first.isSmall);
    if (isNext && this.#fits(reservation)) return this.hold(reservation);
    this.#queue.add(reservation);
    this.#waiting.add(reservation);
    if (!this.#blocked.isEmpty) this.#scheduleAdmit();
  }

  /** Counts a new or waiting reservation regardless of the budget, because its request has already arrived. */
  hold(reservation: RequestReservation): void {
    if (reservation.state !== "waiting") return;
    this.#dequeue(reservation);
    this.#held.set(reservation, reservation);
    // A declared length must not be able to block the requests that may exceed the budget.
    reservation.hold(Math.ceil(Math.min(reservation.bytes, this.#budgetBytes)));
    reservation.connection.ledger.requestBytes += reservation.countedBytes;
    this.#share(reservation, reservation.countedBytes);
  }

  release(reservation: RequestReservation): void {
    if (reservation.state === "waiting") this.#dequeue(reservation);
    else if (this.#held.delete(reservation)) {
      reservation.connection.ledger.requestBytes -= reservation.countedBytes;
      this.#share(reservation, 0);
    }
    reservation.state = "released";
    if (!this.#queue.isEmpty) this.#scheduleAdmit();
  }

  /**
   * Keeps stalled and slow requests from blocking the waiting ones. While memory is spare, a slow request counts only for
   * its own connection. A reservation lapses if its request makes no progress, as when its sender has stopped or its call
   * waits for a lock. What it has received stays charged.
   */
  poll(transitBytes: number, maxTransitBytes: number): void {
    const spareBytes = maxTransitBytes / 2 - transitBytes;
    this.#slowBytes.clear();
    for (const reservation of this.#held.values()) this.#pollHeld(reservation, spareBytes > 0);
    this.#blocked.poll(this.#held.values(), this.#waiting, maxTransitBytes * EVICTION_TARGET - transitBytes);
    if (this.#queue.isEmpty) return;
    // The newest goes first, because the queue of its host may consist of a greedy neighbor's connections.
    const newest = this.#heldBytes < spareBytes ? [...this.#waiting].findLast(isFirstOfConnection) : undefined;
    if (newest) this.#admit(newest);
    this.#scheduleAdmit();
  }

  #pollHeld(reservation: RequestReservation, hasSpareMemory: boolean): void {
    reservation.poll();
    const { connection, request, countedBytes, stalledMs, isSlow } = reservation;
    // A complete request may just be waiting for a slow member, which must not admit more while memory is short.
    if (stalledMs >= (hasSpareMemory || request.isIncomplete ? STALL_MS : MAX_RUNNING_REQUEST_MS))
      return this.release(reservation);
    if (isSlow) this.#slowBytes.set(connection, (this.#slowBytes.get(connection) ?? 0) + countedBytes);
    this.#share(reservation, isSlow && hasSpareMemory ? 0 : countedBytes);
  }

  #unblock(): void {
    for (const reservation of this.#waiting) {
      const decision = this.#blocked.decide(reservation);
      reservation.isUnblocked = decision === "admit";
      if (decision === "admit") this.#admit(reservation);
      else if (decision === "refuse") reservation.request.refuse();
    }
  }

  get #budgetBytes(): number {
    return this.#fullBudgetBytes * this.scale;
  }

  #fits(reservation: RequestReservation): boolean {
    if (reservation.isSmall && this.#smallBytes < this.#budgetBytes) return true;
    if (this.#isAtOwnLimit(reservation.connection)) return false;
    return this.#heldBytes < this.#maxBudgets(reservation) * this.#budgetBytes;
  }

  /** A connection's slow requests share its link, so admitting ever more of them would finish none. */
  #isAtOwnLimit(connection: ConnectionAccount): boolean {
    return (this.#slowBytes.get(connection) ?? 0) >= this.#budgetBytes;
  }

  /** Returns the multiple of the budget below which a request is admitted. */
  #maxBudgets(reservation: RequestReservation): number {
    if (reservation.connection.hostLedger.requestBytes < this.#budgetBytes / 4) return 4;
    return isFirstOfConnection(reservation) ? 2 : 1;
  }

  /** Sets the bytes with which a reservation counts for its host and for the member. */
  #share(reservation: RequestReservation, bytes: number): void {
    const change = bytes - reservation.sharedBytes;
    reservation.sharedBytes = bytes;
    reservation.connection.hostLedger.requestBytes += change;
    this.#heldBytes += change;
    if (reservation.isSmall) this.#smallBytes += change;
  }

  #dequeue(reservation: RequestReservation): void {
    if (this.#waiting.size > 0 && this.#waiting.delete(reservation)) this.#queue.delete(reservation);
  }

  #admit(reservation: RequestReservation): void {
    this.hold(reservation);
    reservation.request.onAdmitted();
  }

  #scheduleAdmit(): void {
    if (this.#isAdmitScheduled) return;
    this.#isAdmitScheduled = true;
    this.#clock.nextIteration(() => this.#admitWaiting());
  }

  #admitWaiting(): void {
    this.#isAdmitScheduled = false;
    if (!this.#blocked.isEmpty) this.#unblock();
    for (let count = 0; count < MAX_ADMITTED_CALLS; count++) {
      const next = this.#queue.take((reservation) => this.#fits(reservation));
      if (!next) return;
      this.#admit(next);
    }
    this.#scheduleAdmit();
  }
}

function isFirstOfConnection({ connection }: RequestReservation): boolean {
  return connection.ledger.requestBytes === 0;
}

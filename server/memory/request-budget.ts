import { ChurnMap } from "../base/churn-map.ts";
import { FairQueue, type Origin } from "../base/fair-queue.ts";
import type { Clock } from "../ports/clock.ts";
import type { ConnectionAccount } from "./connection-account.ts";
import {
  BUDGET_PER_WIDE_CONNECTION_BYTES,
  CONNECTION_POLL_MS,
  MAX_ADMITTED_CALLS,
  MIN_PROGRESS_BYTES,
  SMALL_REQUEST_BYTES,
  STALL_MS,
  MAX_RUNNING_REQUEST_MS,
} from "./limits.ts";

/** The transport's side of a request that needs memory. */
export interface IncomingRequest {
  /** Whether the client is known to owe more of the request. */
  readonly isIncomplete: boolean;
  /** Returns a count that grows as the request arrives. */
  receivedBytes(): number;
  /** Called when a request that had to wait may continue. */
  onAdmitted(): void;
  /** Drops a waiting request, and releases the memory that it holds. Its handler has not started. */
  refuse(): void;
}

/** The call that a request belongs to. */
interface RequestOwner {
  readonly chargedBytes: number;
}

/** One request's claim on a `RequestBudget`. Only the budget changes it. */
export class RequestReservation implements Origin {
  state: "waiting" | "held" | "released" = "waiting";
  countedBytes = 0;
  /** The polls since the request last made progress. */
  stalledPolls = 0;
  receivedBytesAtLastProgress = 0;
  readonly host: string;
  readonly connection: ConnectionAccount;
  readonly owner: RequestOwner;
  readonly request: IncomingRequest;
  readonly bytes: number;

  constructor(connection: ConnectionAccount, owner: RequestOwner, request: IncomingRequest, bytes: number) {
    this.host = connection.link.host;
    this.connection = connection;
    this.owner = owner;
    this.request = request;
    this.bytes = bytes;
  }
}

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
  #heldBytes = 0;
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

  /** Checks whether the budget is full, and the connection has a request in progress or waiting. */
  holdsBack(connection: ConnectionAccount): boolean {
    if (this.#heldBytes < this.#budgetBytes) return false;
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
    const isNext = !first || (isSmall(reservation) && !isSmall(first));
    if (isNext && this.#fits(reservation)) return this.hold(reservation);
    this.#queue.add(reservation);
    this.#waiting.add(reservation);
  }

  /** Counts a new or waiting reservation regardless of the budget, because its request has already arrived. */
  hold(reservation: RequestReservation): void {
    if (reservation.state !== "waiting") return;
    this.#dequeue(reservation);
    reservation.state = "held";
    this.#held.set(reservation, reservation);
    // A declared length must not be able to block the requests that may exceed the budget.
    reservation.countedBytes = Math.ceil(Math.min(reservation.bytes, this.#budgetBytes));
    this.#count(reservation, reservation.countedBytes);
  }

  release(reservation: RequestReservation): void {
    if (reservation.state === "waiting") this.#dequeue(reservation);
    else if (this.#held.delete(reservation)) this.#count(reservation, -reservation.countedBytes);
    reservation.state = "released";
    if (!this.#queue.isEmpty) this.#scheduleAdmit();
  }

  /**
   * Keeps stalled and slow requests from blocking the waiting ones. A reservation lapses if its request makes no
   * progress, as when its sender has stopped or its call waits for a lock. What it has received stays charged.
   */
  poll(spareBytes: number): void {
    for (const reservation of this.#held.values())
      if (countPollAndCheckStall(reservation, spareBytes > 0)) this.release(reservation);
    // The newest goes first, because the queue of its host may consist of a greedy neighbor's connections.
    const newest = this.#heldBytes < spareBytes ? [...this.#waiting].findLast(isFirstOfConnection) : undefined;
    if (newest) this.#admit(newest);
  }

  get #budgetBytes(): number {
    return this.#fullBudgetBytes * this.scale;
  }

  #fits(reservation: RequestReservation): boolean {
    return this.#heldBytes < this.#maxBudgets(reservation) * this.#budgetBytes;
  }

  /** Returns the multiple of the budget below which a request is admitted. */
  #maxBudgets(reservation: RequestReservation): number {
    if (reservation.connection.hostLedger.requestBytes < this.#budgetBytes / 4) return 4;
    if (isSmall(reservation)) return 3;
    return isFirstOfConnection(reservation) ? 2 : 1;
  }

  #count({ connection }: RequestReservation, bytes: number): void {
    this.#heldBytes += bytes;
    connection.ledger.requestBytes += bytes;
    connection.hostLedger.requestBytes += bytes;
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
    for (let count = 0; count < MAX_ADMITTED_CALLS; count++) {
      const next = this.#queue.take((reservation) => this.#fits(reservation));
      if (!next) return;
      this.#admit(next);
    }
    this.#scheduleAdmit();
  }
}

function isSmall({ bytes }: RequestReservation): boolean {
  return bytes <= SMALL_REQUEST_BYTES;
}

function isFirstOfConnection({ connection }: RequestReservation): boolean {
  return connection.ledger.requestBytes === 0;
}

/**
 * Stalls are measured in polls, so that a pause of this process does not count against a client. A complete request may
 * just be waiting for a slow member, which must not admit more while memory is short.
 */
function countPollAndCheckStall(reservation: RequestReservation, hasSpareMemory: boolean): boolean {
  const receivedBytes = reservation.request.receivedBytes();
  const isArriving = receivedBytes - reservation.receivedBytesAtLastProgress >= MIN_PROGRESS_BYTES;
  if (isArriving) reservation.receivedBytesAtLastProgress = receivedBytes;
  reservation.stalledPolls = isArriving ? 0 : reservation.stalledPolls + 1;
  const maxMs = hasSpareMemory || reservation.request.isIncomplete ? STALL_MS : MAX_RUNNING_REQUEST_MS;
  return reservation.stalledPolls * CONNECTION_POLL_MS >= maxMs;
}

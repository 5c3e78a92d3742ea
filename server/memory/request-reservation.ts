import type { Origin } from "../base/fair-queue.ts";
import type { ConnectionAccount } from "./connection-account.ts";
import { CONNECTION_POLL_MS, MIN_PROGRESS_BYTES, SLOW_GRACE_MS, SMALL_REQUEST_BYTES, STALL_MS } from "./limits.ts";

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

/**
 * One request's claim on a `RequestBudget`, and its progress. Only the budget changes it. Time is measured in polls, so
 * that a pause of this process does not count against a client.
 */
export class RequestReservation implements Origin {
  state: "waiting" | "held" | "released" = "waiting";
  /** The bytes that count for the connection. */
  countedBytes = 0;
  /** The bytes that count for the host and the member. A slow request has none. */
  sharedBytes = 0;
  /** The time since the request last made progress. */
  stalledMs = 0;
  /** Whether it was admitted beyond the budget, because its connection was blocked. */
  isUnblocked = false;
  readonly host: string;
  readonly connection: ConnectionAccount;
  readonly owner: RequestOwner;
  readonly request: IncomingRequest;
  readonly bytes: number;
  #heldMs = 0;
  #receivedAtAdmission = 0;
  #receivedAtLastProgress = 0;

  constructor(connection: ConnectionAccount, owner: RequestOwner, request: IncomingRequest, bytes: number) {
    this.host = connection.link.host;
    this.connection = connection;
    this.owner = owner;
    this.request = request;
    this.bytes = bytes;
  }

  get isSmall(): boolean {
    return this.bytes <= SMALL_REQUEST_BYTES;
  }

  /** Whether the request arrives at a rate at which it needs more than `STALL_MS`. */
  get isSlow(): boolean {
    if (this.#heldMs < SLOW_GRACE_MS || (this.#arrivedBytes === 0 && !this.request.isIncomplete)) return false;
    return this.#arrivedBytes * STALL_MS < this.bytes * this.#heldMs;
  }

  /** The most that the client still has to send. */
  get outstandingBytes(): number {
    return this.request.isIncomplete ? Math.max(0, this.countedBytes - this.#arrivedBytes) : 0;
  }

  hold(countedBytes: number): void {
    this.state = "held";
    this.countedBytes = countedBytes;
    this.#receivedAtAdmission = this.request.receivedBytes();
    this.#receivedAtLastProgress = this.#receivedAtAdmission;
  }

  poll(): void {
    const receivedBytes = this.request.receivedBytes();
    const isArriving = receivedBytes - this.#receivedAtLastProgress >= MIN_PROGRESS_BYTES;
    if (isArriving) this.#receivedAtLastProgress = receivedBytes;
    this.stalledMs = isArriving ? 0 : this.stalledMs + CONNECTION_POLL_MS;
    this.#heldMs += CONNECTION_POLL_MS;
  }

  get #arrivedBytes(): number {
    return this.request.receivedBytes() - this.#receivedAtAdmission;
  }
}

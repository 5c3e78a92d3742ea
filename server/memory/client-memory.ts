import { FairQueue, type Origin } from "../base/fair-queue.ts";
import { ROUGHLY, type Clock, type Timer } from "../ports/clock.ts";
import { AbandonedRequests } from "./abandoned-requests.ts";
import type { AccountOwner, ClientLink, ConnectionAccount } from "./connection-account.ts";
import { ConnectionBudget } from "./connection-budget.ts";
import type { EvictionReason } from "./eviction-order.ts";
import { Ledger } from "./ledger.ts";
import {
  CONNECTION_POLL_MS,
  EVICTION_TARGET,
  MAX_ADMITTED_BYTES,
  MAX_ADMITTED_CALLS,
  SMALL_RESPONSE_BYTES,
  STALL_MS,
  UNCONTENDED_STALL_MS,
  type MemoryLimits,
} from "./limits.ts";
import { RequestBudget } from "./request-budget.ts";

type Limits = Omit<MemoryLimits, "maxResponseBytes">;

/** The callbacks through which `ClientMemory` reports what it does to clients. */
export interface MemoryEvents {
  readonly onEviction?: (account: ConnectionAccount, reason: EvictionReason) => void;
  readonly onRefusal?: (host: string) => void;
}

const UNLIMITED: Limits = {
  responseBudgetBytes: Infinity,
  requestBudgetBytes: Infinity,
  maxTransitBytes: Infinity,
  connectionBudgetBytes: Infinity,
};

/** A call that waits until the response budget has space for its response. */
export interface WaitingCall extends Origin {
  readonly connection: ConnectionAccount;
  readonly bytes: number;
  /** Reserves the bytes and resumes the call. */
  readonly admit: () => void;
}

/**
 * Limits the memory that a member uses for its clients. It keeps a `Ledger` for each connection, for each client host
 * and for the member. It applies back-pressure first, then refuses newcomers, and closes (evicts) connections last:
 *
 * 1. While the budget for requests is full, a request waits before it is received (`RequestBudget`).
 * 2. While the budget for responses is full, a response waits before it is built, unless its host or its connection is
 *    within its share. The hosts that have responses get equal shares, and so do the connections of a host.
 * 3. While the budget for responses is full, a connection is closed if it exceeds its share and its client reads nothing
 *    for several seconds.
 * 4. While the budget for connections is full, new connections are refused, unless stalled or greedy ones fill it
 *    (`ConnectionBudget`).
 * 5. When the bytes in transit exceed `maxTransitBytes`, waiting requests are refused. If that is not enough, the host
 *    with the most of those bytes loses connections.
 * 6. When connections outgrow their budget by a margin, greedy ones are closed, and otherwise the newest.
 *
 * Connections and traffic count against separate limits. A crowd can therefore slow a busy client, but not displace it.
 *
 * The member closes connections instead of canceling calls, because clients then see UNAVAILABLE and resume their
 * watches. Large reads also pass through `ResponseBudget`, whose comment explains why the two classes are separate.
 */
export class ClientMemory {
  readonly limits: Limits;
  readonly ledger = new Ledger();
  readonly abandoned: AbandonedRequests;
  readonly waiting = new FairQueue<WaitingCall>();
  readonly requests: RequestBudget;
  /** The budget for what requests grow by when they are decompressed and decoded. */
  readonly expansions: RequestBudget;
  readonly #connections: ConnectionBudget;
  #isEnforcing = false;
  /** The factor by which the budgets for traffic have shrunk (see `CROWDED_SHARE`). */
  #trafficScale = 1;
  readonly #clock: Pick<Clock, "every" | "nextIteration">;
  readonly #events: MemoryEvents;
  /** The poll timer, which runs while there are connections. */
  #timer: Timer | undefined;
  #pollCount = 0;
  /** The accounts that have requested the next poll. */
  readonly #active = new Set<ConnectionAccount>();
  #isAdmitScheduled = false;

  /** A limit that is left out does not apply. */
  constructor(limits: Partial<Limits>, clock: Pick<Clock, "every" | "nextIteration">, events: MemoryEvents = {}) {
    this.limits = { ...UNLIMITED, ...limits };
    this.abandoned = new AbandonedRequests(this.limits.responseBudgetBytes);
    this.requests = new RequestBudget(this.limits.requestBudgetBytes, clock);
    this.expansions = new RequestBudget(this.limits.requestBudgetBytes / 2, clock);
    this.#connections = new ConnectionBudget(
      this.limits.connectionBudgetBytes,
      this.ledger,
      this.#accountOwner,
      (account, reason) => this.evict(account, reason),
    );
    this.#clock = clock;
    this.#events = events;
  }

  /** Decides whether a host may have another connection. */
  admitConnection(host: string): boolean {
    if (this.#connections.admit(host)) return true;
    this.#events.onRefusal?.(host);
    return false;
  }

  /** Lets the operator's host have a few connections even if the budget for connections is full. */
  keepRoomFor(host: string): void {
    this.#connections.keepRoomFor(host);
  }

  /** Marks the account of a connection's setup, which is closed when the setup ends. */
  markUnfinished(account: ConnectionAccount): void {
    this.#connections.markUnfinished(account);
  }

  open(link: ClientLink): ConnectionAccount {
    this.#timer ??= this.#clock.every(CONNECTION_POLL_MS, () => this.#poll(), ROUGHLY);
    return this.#connections.add(link);
  }

  close(account: ConnectionAccount): void {
    if (!this.#connections.delete(account)) return;
    account.close();
    this.#active.delete(account);
    this.requests.forget(account);
    if (!this.#connections.isEmpty) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Closes a connection, and releases its memory at once. */
  evict(account: ConnectionAccount, reason: EvictionReason): void {
    if (account.isClosed) return;
    this.#events.onEviction?.(account, reason);
    this.close(account);
    account.link.close();
  }

  /** The current limit on the bytes in transit. */
  get maxTransitBytes(): number {
    return this.limits.maxTransitBytes * this.#trafficScale;
  }

  /**
   * The maximum number of bytes that are counted for one response. The cap keeps a huge response from blocking its own
   * connection, or from causing that connection to be closed.
   */
  get maxBytesCountedPerResponse(): number {
    return Math.floor(this.limits.responseBudgetBytes / 2);
  }

  /**
   * Checks whether a call that is not queued may build a response of this size now. If other calls are queued on the
   * same connection, the call may overtake them only if its response is smaller than that of the first queued call.
   */
  hasBudget(account: ConnectionAccount, bytes: number): boolean {
    if (this.waiting.isEmpty && !this.#isBudgetFull()) return true;
    const firstWaiter = this.waiting.firstOf(account.link.host, account);
    return (!firstWaiter || firstWaiter.bytes > bytes) && this.#isWithinShare(account, bytes);
  }

  /** Queues a call. Hosts are served round-robin, and so are the connections of a host. */
  enqueue(call: WaitingCall): void {
    this.waiting.add(call);
    this.#scheduleAdmit();
  }

  /**
   * Updates the progress of the active connections, and closes stalled connections if the budget is full. Stalls are
   * measured in polls instead of elapsed time, so that a pause of this process does not count against a client.
   */
  #poll(): void {
    this.#pollCount++;
    const accounts = [...this.#active];
    this.#active.clear();
    for (const account of accounts) account.poll();
    this.#connections.poll();
    this.requests.poll(this.ledger.transitBytes, this.maxTransitBytes);
    this.expansions.poll(this.ledger.transitBytes, this.maxTransitBytes);
    if (!this.#isBudgetFull()) return;
    const maxPolls = (this.waiting.isEmpty ? UNCONTENDED_STALL_MS : STALL_MS) / CONNECTION_POLL_MS;
    const stalled = accounts.filter(
      (account) => account.stalledPolls >= maxPolls && !this.#isWithinShare(account, SMALL_RESPONSE_BYTES),
    );
    for (const account of stalled) this.evict(account, "the client does not read its responses");
    // Slow readers can keep the budget full forever. One waiting call is therefore admitted per poll, so that a
    // response that is larger than its share does not starve.
    this.waiting.take(({ connection }) => connection.ledger.responseBytes === 0 && this.#isBelowTwiceBudget)?.admit();
  }

  get #responseBudgetBytes(): number {
    return this.limits.responseBudgetBytes * this.#trafficScale;
  }

  #updateTrafficScale(): void {
    this.#trafficScale = this.#connections.trafficScale;
    this.requests.scale = this.#trafficScale;
    this.expansions.scale = this.#trafficScale;
  }

  #isBudgetFull(): boolean {
    return this.ledger.responseBytes >= this.#responseBudgetBytes;
  }

  get #isBelowTwiceBudget(): boolean {
    return this.ledger.responseBytes < 2 * this.#responseBudgetBytes;
  }

  #isWithinShare({ ledger, hostLedger }: ConnectionAccount, bytes: number): boolean {
    const hostShare = hostLedger.shareOf(this.#responseBudgetBytes);
    if (hostLedger.responseBytes + bytes <= hostShare) return true;
    const share = this.#isBelowTwiceBudget ? ledger.shareOf(hostShare) : 0;
    return ledger.responseBytes + bytes <= Math.max(share, SMALL_RESPONSE_BYTES);
  }

  readonly #accountOwner: AccountOwner = {
    pollCount: () => this.#pollCount,
    requestPoll: (account) => void this.#active.add(account),
    onChange: (chargedBytes, responseBytes, standingChange) => {
      if (standingChange !== 0) this.#updateTrafficScale();
      if (chargedBytes > 0 && (this.ledger.transitBytes > this.maxTransitBytes || this.#connections.isOverrun))
        this.#enforceLimits();
      if (responseBytes < 0 && !this.waiting.isEmpty) this.#scheduleAdmit();
    },
  };

  #scheduleAdmit(): void {
    if (this.#isAdmitScheduled) return;
    this.#isAdmitScheduled = true;
    this.#clock.nextIteration(() => this.#admitWaitingCalls());
  }

  #admitWaitingCalls(): void {
    this.#isAdmitScheduled = false;
    const mayProceed = ({ connection, bytes }: WaitingCall): boolean =>
      !connection.isClosed && (!this.#isBudgetFull() || this.#isWithinShare(connection, bytes));
    for (let calls = 0, bytes = 0; calls < MAX_ADMITTED_CALLS && bytes < MAX_ADMITTED_BYTES; calls++) {
      const next = this.waiting.take(mayProceed);
      if (!next) return;
      bytes += next.bytes;
      next.admit();
    }
    this.#scheduleAdmit();
  }

  #enforceLimits(): void {
    // Refusing a request writes to its connection, which changes an account again.
    if (this.#isEnforcing) return;
    this.#isEnforcing = true;
    try {
      if (this.ledger.transitBytes > this.maxTransitBytes) this.#reduceTransit();
      if (this.#connections.isOverrun) this.#connections.reduce();
    } finally {
      this.#isEnforcing = false;
    }
  }

  #reduceTransit(): void {
    const { maxTransitBytes } = this;
    const isReduced = (): boolean => this.ledger.transitBytes <= maxTransitBytes * EVICTION_TARGET;
    const waiting = [...this.requests.waiting, ...this.expansions.waiting].toReversed();
    for (const { request, state } of waiting.toSorted((a, b) => b.owner.chargedBytes - a.owner.chargedBytes)) {
      if (isReduced()) return;
      if (state === "waiting") request.refuse();
    }
    for (const account of this.#connections.byTraffic(maxTransitBytes)) {
      if (isReduced()) return;
      this.evict(account, "the client's host uses the most memory");
    }
  }
}

import { FairQueue, type Origin } from "../base/fair-queue.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import { AbandonedRequests } from "./abandoned-requests.ts";
import { ConnectionAccount, type AccountOwner, type ClientLink } from "./connection-account.ts";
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

type Limits = Pick<MemoryLimits, "responseBudgetBytes" | "maxClientBytes">;
type EvictionReason = "the client does not read its responses" | "the client's host uses the most memory";
type EvictionListener = (account: ConnectionAccount, reason: EvictionReason) => void;

/** A call that waits until the response budget has space for its response. */
export interface WaitingCall extends Origin {
  readonly connection: ConnectionAccount;
  readonly bytes: number;
  /** Reserves the bytes and resumes the call. */
  readonly admit: () => void;
}

/**
 * Limits the memory that a member uses for its clients. It keeps two totals for each connection, for each client host
 * and for the member:
 *
 * - Response bytes are unsent responses, and memory reserved for responses that are being built. They count against the
 *   response budget, `responseBudgetBytes`.
 * - Charged bytes are everything that is already allocated, such as requests, watchers and unsent responses. They count
 *   against `maxClientBytes`.
 *
 * The response budget is divided into equal shares among the hosts that have responses, and a host's share is divided
 * among its connections in the same way. Three rules apply:
 *
 * 1. While the budget is full, a response waits before it is built, unless its host or its connection is within its
 *    share.
 * 2. While the budget is full, a connection is closed if it exceeds its share and its client reads nothing for several
 *    seconds.
 * 3. When the charged bytes exceed `maxClientBytes`, connections of the host that uses the most memory are closed
 *    immediately.
 *
 * The member closes (evicts) connections instead of canceling calls, because clients then see UNAVAILABLE and resume
 * their watches. Large reads also pass through `ResponseBudget`, whose comment explains why the two classes are
 * separate.
 */
export class ClientMemory {
  readonly limits: Limits;
  readonly ledger = new Ledger();
  readonly abandoned: AbandonedRequests;
  readonly waiting = new FairQueue<WaitingCall>();
  readonly #hosts = new Map<string, { readonly ledger: Ledger; readonly accounts: Set<ConnectionAccount> }>();
  readonly #clock: Pick<Clock, "every" | "nextIteration">;
  readonly #onEviction: EvictionListener | undefined;
  /** The poll timer, which runs while there are connections. */
  #timer: Timer | undefined;
  #pollCount = 0;
  /** The accounts that have requested the next poll. */
  readonly #active = new Set<ConnectionAccount>();
  #isAdmitScheduled = false;

  constructor(limits: Limits, clock: Pick<Clock, "every" | "nextIteration">, onEviction?: EvictionListener) {
    this.limits = limits;
    this.abandoned = new AbandonedRequests(limits.responseBudgetBytes);
    this.#clock = clock;
    this.#onEviction = onEviction;
  }

  open(link: ClientLink): ConnectionAccount {
    const host = this.#hosts.get(link.host) ?? { ledger: new Ledger(this.ledger), accounts: new Set() };
    this.#hosts.set(link.host, host);
    const account = new ConnectionAccount(link, host.ledger, this.#accountOwner);
    host.accounts.add(account);
    this.#timer ??= this.#clock.every(CONNECTION_POLL_MS, () => this.#poll());
    return account;
  }

  close(account: ConnectionAccount): void {
    const host = this.#hosts.get(account.link.host);
    if (!host?.accounts.delete(account)) return;
    if (host.accounts.size === 0) this.#hosts.delete(account.link.host);
    account.close();
    this.#active.delete(account);
    if (this.#hosts.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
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
    if (!this.#isBudgetFull()) return;
    const maxPolls = (this.waiting.isEmpty ? UNCONTENDED_STALL_MS : STALL_MS) / CONNECTION_POLL_MS;
    const stalled = accounts.filter(
      (account) => account.stalledPolls >= maxPolls && !this.#isWithinShare(account, SMALL_RESPONSE_BYTES),
    );
    for (const account of stalled) this.#evict(account, "the client does not read its responses");
    // Slow readers can keep the budget full forever. One waiting call is therefore admitted per poll, so that a
    // response that is larger than its share does not starve.
    this.waiting.take(({ connection }) => connection.ledger.responseBytes === 0 && this.#isBelowTwiceBudget)?.admit();
  }

  #isBudgetFull(): boolean {
    return this.ledger.responseBytes >= this.limits.responseBudgetBytes;
  }

  get #isBelowTwiceBudget(): boolean {
    return this.ledger.responseBytes < 2 * this.limits.responseBudgetBytes;
  }

  #isWithinShare({ ledger, hostLedger }: ConnectionAccount, bytes: number): boolean {
    const hostShare = hostLedger.shareOf(this.limits.responseBudgetBytes);
    if (hostLedger.responseBytes + bytes <= hostShare) return true;
    const share = this.#isBelowTwiceBudget ? ledger.shareOf(hostShare) : 0;
    return ledger.responseBytes + bytes <= Math.max(share, SMALL_RESPONSE_BYTES);
  }

  readonly #accountOwner: AccountOwner = {
    pollCount: () => this.#pollCount,
    requestPoll: (account) => void this.#active.add(account),
    onChange: (chargedBytes, responseBytes) => {
      if (chargedBytes > 0 && this.ledger.chargedBytes > this.limits.maxClientBytes) this.#evictFromLargestHosts();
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

  #evictFromLargestHosts(): void {
    const hosts = [...this.#hosts.values()].map(({ ledger, accounts }) => ({
      ledger,
      accountsByScore: [...accounts].toSorted((a, b) => a.evictionScore - b.evictionScore),
    }));
    while (this.ledger.chargedBytes > this.limits.maxClientBytes * EVICTION_TARGET) {
      const account = hosts
        .reduce((a, b) => (b.ledger.chargedBytes > a.ledger.chargedBytes ? b : a))
        .accountsByScore.pop();
      if (!account) return;
      this.#evict(account, "the client's host uses the most memory");
    }
  }

  #evict(account: ConnectionAccount, reason: EvictionReason): void {
    this.#onEviction?.(account, reason);
    this.close(account);
    account.link.close();
  }
}

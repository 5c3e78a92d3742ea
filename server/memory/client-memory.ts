import { FairQueue, type Origin } from "../base/fair-queue.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import { AbandonedRequests } from "./abandoned-requests.ts";
import { ConnectionAccount, type ClientLink } from "./connection-account.ts";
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

/** A call that waits for memory. */
export interface WaitingCall extends Origin {
  readonly connection: ConnectionAccount;
  readonly bytes: number;
  /** Reserves the bytes and resumes the call. */
  readonly admit: () => void;
}

/**
 * Accounts for everything that a member holds for its clients, by host, connection and call. Three rules bound it:
 *
 * 1. While the response budget is full, a response waits before it is built, unless its host or connection is within an equal share.
 * 2. While the budget is full, a connection that exceeds its share and reads nothing for several seconds is closed.
 * 3. Memory that cannot wait counts toward `maxClientBytes`. Above that limit, the host that uses the most loses connections immediately.
 *
 * It closes connections instead of canceling calls, because clients then see UNAVAILABLE and resume their watches.
 * Large reads also pass through `ResponseBudget`, whose comment explains why the two are separate.
 */
export class ClientMemory {
  readonly limits: Limits;
  readonly ledger = new Ledger();
  readonly abandoned: AbandonedRequests;
  readonly waiting = new FairQueue<WaitingCall>();
  readonly #hosts = new Map<string, { readonly ledger: Ledger; readonly accounts: Set<ConnectionAccount> }>();
  readonly #clock: Pick<Clock, "every" | "nextIteration">;
  readonly #onEviction: EvictionListener | undefined;
  /** Runs while there are connections. */
  #timer: Timer | undefined;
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
    const account = new ConnectionAccount(link, host.ledger, this.#onChange);
    host.accounts.add(account);
    this.#timer ??= this.#clock.every(CONNECTION_POLL_MS, () => this.#poll());
    return account;
  }

  close(account: ConnectionAccount): void {
    const host = this.#hosts.get(account.link.host);
    if (!host?.accounts.delete(account)) return;
    if (host.accounts.size === 0) this.#hosts.delete(account.link.host);
    account.close();
    if (this.#hosts.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** The most that is counted for one response, so that a huge one neither blocks nor closes its own connection. */
  get maxBytesCountedPerResponse(): number {
    return Math.floor(this.limits.responseBudgetBytes / 2);
  }

  /** Whether a call that is not queued may proceed. On its own connection, it may overtake only a larger response. */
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

  /** Stalls are measured in polls instead of elapsed time, so that a pause of this process does not count against a client. */
  #poll(): void {
    const accounts = [...this.#hosts.values()].flatMap((host) => Array.from(host.accounts));
    for (const account of accounts) account.link.refresh?.();
    for (const account of accounts) account.poll();
    if (!this.#isBudgetFull()) return;
    const maxPolls = (this.waiting.isEmpty ? UNCONTENDED_STALL_MS : STALL_MS) / CONNECTION_POLL_MS;
    const stalled = accounts.filter(
      (account) => account.stalledPolls >= maxPolls && !this.#isWithinShare(account, SMALL_RESPONSE_BYTES),
    );
    for (const account of stalled) this.#evict(account, "the client does not read its responses");
    // Slow readers can keep the budget full forever. Admitting one call per poll lets a response that exceeds its share through.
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

  readonly #onChange = (chargedBytes: number, responseBytes: number): void => {
    if (chargedBytes > 0 && this.ledger.chargedBytes > this.limits.maxClientBytes) this.#evictFromLargestHosts();
    if (responseBytes < 0 && !this.waiting.isEmpty) this.#scheduleAdmit();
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

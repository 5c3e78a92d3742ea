import { ConnectionAccount, type AccountOwner, type ClientLink } from "./connection-account.ts";
import {
  byTransitMemory,
  greedyConnections,
  isGreedyHost,
  type EvictionReason,
  type HostAccounts,
} from "./eviction-order.ts";
import { Ledger } from "./ledger.ts";
import {
  ADMIN_HOST_BYTES,
  CONNECTION_POLL_MS,
  CROWDED_SHARE,
  EVICTION_TARGET,
  MAX_ADMIN_HOSTS,
  MAX_SETUP_SHARE,
  MIN_TRAFFIC_SCALE,
  STALL_MS,
} from "./limits.ts";

type Evict = (account: ConnectionAccount, reason: EvictionReason) => void;

const LOCAL_HOSTS: ReadonlySet<string> = new Set(["127.0.0.1", "::1", "::ffff:127.0.0.1"]);

/** Holds the open connections, and limits the memory that they take apart from their traffic. */
export class ConnectionBudget {
  readonly #budgetBytes: number;
  readonly #ledger: Ledger;
  readonly #owner: AccountOwner;
  readonly #evict: Evict;
  readonly #hosts = new Map<string, HostAccounts>();
  /** All open accounts, oldest first. */
  readonly #accounts = new Set<ConnectionAccount>();
  /** The connections that are still being set up, oldest first, each with the poll at which it arrived. */
  readonly #unfinished = new Map<ConnectionAccount, number>();
  /** The addresses that the operator has last used, oldest first. */
  readonly #adminHosts = new Set<string>();
  /** What fills the budget. It is kept until the next poll, because refusals can be frequent. */
  #greed: "none" | "host" | "connections" | undefined;

  constructor(budgetBytes: number, ledger: Ledger, owner: AccountOwner, evict: Evict) {
    this.#budgetBytes = budgetBytes;
    this.#ledger = ledger;
    this.#owner = owner;
    this.#evict = evict;
  }

  get isEmpty(): boolean {
    return this.#accounts.size === 0;
  }

  /** Whether the connections have outgrown the budget by so much that `reduce` must close some. */
  get isOverrun(): boolean {
    return this.#ledger.standingBytes * EVICTION_TARGET > this.#budgetBytes;
  }

  /** The factor by which the budgets for traffic must shrink (see `CROWDED_SHARE`). */
  get trafficScale(): number {
    const share = this.#ledger.standingBytes / this.#budgetBytes;
    const crowding = Math.min(Math.max((share - CROWDED_SHARE) / (1 - CROWDED_SHARE), 0), 1);
    return 1 - crowding * (1 - MIN_TRAFFIC_SCALE);
  }

  /** Decides whether a host may have another connection. It makes room by closing those that have stalled in their setup. */
  admit(host: string): boolean {
    if (!this.#isFull || this.#hasAdminRoom(host) || this.#isKeptOutByGreed(host)) return true;
    for (const [account, poll] of this.#unfinished) {
      if (!this.#isFull || (this.#owner.pollCount() - poll) * CONNECTION_POLL_MS < STALL_MS) break;
      // A greedy host's retries must not close the slow handshakes of other hosts.
      if (this.#greed === "host" && account.link.host !== host) continue;
      this.#evict(account, "the client has not finished connecting");
    }
    return !this.#isFull;
  }

  /** Lets a host have a few connections even if the budget is full, so that it can raise the member's memory. */
  keepRoomFor(host: string): void {
    this.#adminHosts.delete(host);
    const [oldest = ""] = this.#adminHosts.add(host);
    if (this.#adminHosts.size > MAX_ADMIN_HOSTS) this.#adminHosts.delete(oldest);
  }

  add(link: ClientLink): ConnectionAccount {
    const host = this.#hosts.get(link.host) ?? { ledger: new Ledger(this.#ledger), accounts: new Set() };
    this.#hosts.set(link.host, host);
    const account = new ConnectionAccount(link, host.ledger, this.#owner);
    host.accounts.add(account);
    this.#accounts.add(account);
    return account;
  }

  markUnfinished(account: ConnectionAccount): void {
    if (!account.isClosed) this.#unfinished.set(account, this.#owner.pollCount());
  }

  /** Returns whether the account was open until now. */
  delete(account: ConnectionAccount): boolean {
    const host = this.#hosts.get(account.link.host);
    if (!host?.accounts.delete(account)) return false;
    if (host.accounts.size === 0) this.#hosts.delete(account.link.host);
    this.#unfinished.delete(account);
    return this.#accounts.delete(account);
  }

  poll(): void {
    this.#greed = undefined;
  }

  /** Closes greedy connections, and then the newest, until the rest fit in the budget. */
  reduce(): void {
    const evictUntilReduced = (accounts: readonly ConnectionAccount[], reason: EvictionReason): void => {
      for (const account of accounts) if (this.#isFull) this.#evict(account, reason);
    };
    const greedy = greedyConnections(this.#hosts.values(), this.#budgetBytes);
    evictUntilReduced(greedy.accounts, "the client's host uses the most memory");
    evictUntilReduced([...this.#accounts, ...this.#unfinished.keys()].toReversed(), "the connection is the newest");
    this.#greed = undefined;
  }

  /** Yields the connections to close for their traffic. Unfinished ones come first if they hold too much together. */
  *byTraffic(maxTransitBytes: number): Generator<ConnectionAccount> {
    const setupBytes = [...this.#unfinished.keys()].reduce((sum, { ledger }) => sum + ledger.transitBytes, 0);
    if (setupBytes > maxTransitBytes * MAX_SETUP_SHARE) yield* byTransitMemory(this.#unfinished.keys());
    yield* byTransitMemory(this.#accounts);
  }

  get #isFull(): boolean {
    return this.#ledger.standingBytes >= this.#budgetBytes;
  }

  #hasAdminRoom(host: string): boolean {
    if (!LOCAL_HOSTS.has(host) && !this.#adminHosts.has(host)) return false;
    return (this.#hosts.get(host)?.ledger.standingBytes ?? 0) < ADMIN_HOST_BYTES;
  }

  /** Checks whether greedy connections would be closed before a new one of this host. */
  #isKeptOutByGreed(host: string): boolean {
    if (this.#greed === undefined) {
      const { accounts, isWholeHost } = greedyConnections(this.#hosts.values(), this.#budgetBytes);
      this.#greed = accounts.length === 0 ? "none" : isWholeHost ? "host" : "connections";
    }
    if (this.#greed !== "host") return this.#greed === "connections";
    const ledger = this.#hosts.get(host)?.ledger;
    return !ledger || !isGreedyHost(ledger, this.#budgetBytes);
  }
}

import { EVICTION_TARGET, STALL_POLLS, type ClientLimits } from "./client-limits.ts";
import { ConnectionAccount, HostAccount, type AccountOwner } from "./connection-account.ts";
import type { ClientLink } from "./transport.ts";

/** The cause that the log gives for a closed connection. */
export type EvictionReason =
  | "the client does not read its responses"
  | "the client's host uses the most memory"
  | "the client has not finished connecting"
  | "the connection is the newest"
  | "too many requests are waiting for memory";

/** The member's own machine, and this many addresses of the operator and its Jobs, may each hold so much beyond the limit. */
export const MAX_ADMIN_HOSTS = 4;
export const ADMIN_HOST_BYTES = 512 * 1024;
const LOCAL_HOSTS: ReadonlySet<string> = new Set(["127.0.0.1", "::1", "::ffff:127.0.0.1"]);
/** A host that holds more than this fraction of the limit cannot keep other hosts out. */
const GREEDY_HOST_FRACTION = 1 / 3;
/** Connections that each hold more than this fraction, and together more than half, cannot keep any newcomer out. */
const LARGE_CONNECTION_FRACTION = 1 / 64;

/** The side of `ClientMemory` that `Connections` uses. */
interface ConnectionsOwner extends AccountOwner {
  readonly limits: ClientLimits;
  readonly standingBytes: number;
  readonly maxInputBytes: number;
  evict(account: ConnectionAccount, reason: EvictionReason): void;
}

/** The connections that take an unfair part of the limit, in the order in which to close them. */
interface Greed {
  readonly accounts: readonly ConnectionAccount[];
  /** Set if they are those of one host. */
  readonly host?: HostAccount | undefined;
}

/**
 * Holds the open connections, and limits the memory that they take while idle. It does not use a `Share`, because one
 * proxy may rightly fill the whole limit, and an idle client never makes room. A greedy one is pushed out instead.
 */
export class Connections {
  readonly #memory: ConnectionsOwner;
  readonly #hosts = new Map<string, HostAccount>();
  /** All open accounts, oldest first. */
  readonly #accounts = new Set<ConnectionAccount>();
  /** The connections that are still being set up, oldest first, each with the poll at which it arrived. */
  readonly #unfinished = new Map<ConnectionAccount, number>();
  /** The addresses that the operator and its Jobs have last used, oldest first. */
  readonly #adminHosts = new Set<string>();
  /** Kept until the next poll, because refusals can be frequent. */
  #greed: Greed | undefined;

  constructor(memory: ConnectionsOwner) {
    this.#memory = memory;
  }

  get accounts(): ReadonlySet<ConnectionAccount> {
    return this.#accounts;
  }

  get isEmpty(): boolean {
    return this.#accounts.size === 0;
  }

  /** Whether the connections have outgrown the limit by so much that `reduce` must close some. */
  get isOverrun(): boolean {
    return this.#memory.standingBytes * EVICTION_TARGET > this.#memory.limits.connectionBytes;
  }

  /** Decides whether a host may have another connection. It makes room by closing those that have stalled in their setup. */
  admit(name: string): boolean {
    if (!this.#isFull) return true;
    const host = this.#hosts.get(name);
    const isAdmin = LOCAL_HOSTS.has(name) || this.#adminHosts.has(name);
    if (isAdmin && (host?.standingBytes ?? 0) < ADMIN_HOST_BYTES) return true;
    const greed = (this.#greed ??= this.#findGreed());
    if (greed.accounts.length > 0 && !(greed.host && host && this.#isGreedy(host))) return true;
    for (const [account, poll] of this.#unfinished) {
      if (!this.#isFull || this.#memory.pollCount - poll < STALL_POLLS) break;
      // A greedy host's retries must not close the slow handshakes of other hosts.
      if (!greed.host || account.host === host) this.#memory.evict(account, "the client has not finished connecting");
    }
    return !this.#isFull;
  }

  /** Lets a host have a few connections beyond the limit, so that it can take a backup or raise the member's memory. */
  keepRoomFor(host: string): void {
    this.#adminHosts.delete(host);
    const [oldest = ""] = this.#adminHosts.add(host);
    if (this.#adminHosts.size > MAX_ADMIN_HOSTS) this.#adminHosts.delete(oldest);
  }

  add(link: ClientLink): ConnectionAccount {
    const host = this.#hosts.get(link.host) ?? new HostAccount();
    this.#hosts.set(link.host, host);
    const account = new ConnectionAccount(this.#memory, link, host);
    host.connections.add(account);
    this.#accounts.add(account);
    return account;
  }

  /** Marks the account of a connection's setup, which is closed when the setup ends. */
  markUnfinished(account: ConnectionAccount): void {
    if (!account.isClosed) this.#unfinished.set(account, this.#memory.pollCount);
  }

  /** Returns whether the account was open until now. */
  delete(account: ConnectionAccount): boolean {
    const { connections } = account.host;
    if (!connections.delete(account)) return false;
    if (connections.size === 0) this.#hosts.delete(account.link.host);
    this.#unfinished.delete(account);
    return this.#accounts.delete(account);
  }

  poll(): void {
    this.#greed = undefined;
  }

  /** Closes greedy connections, and then the newest, until the rest fit. */
  reduce(): void {
    const evictUntilReduced = (accounts: readonly ConnectionAccount[], reason: EvictionReason): void => {
      for (const account of accounts) if (this.#isFull) this.#memory.evict(account, reason);
    };
    evictUntilReduced(this.#findGreed().accounts, "the client's host uses the most memory");
    evictUntilReduced([...this.#accounts, ...this.#unfinished.keys()].toReversed(), "the connection is the newest");
    this.#greed = undefined;
  }

  /** Yields the connections to close for their input. Unfinished ones come first if they hold a quarter of its limit. */
  *byInput(): Generator<ConnectionAccount> {
    const setupBytes = [...this.#unfinished.keys()].reduce((sum, { inputBytes }) => sum + inputBytes, 0);
    if (setupBytes > this.#memory.maxInputBytes / 4) yield* largestHostFirst(this.#unfinished.keys());
    yield* largestHostFirst(this.#accounts);
  }

  /** Returns the connections that have unreserved output, with the largest and the longest unread first. */
  byUnreadOutput(): readonly ConnectionAccount[] {
    return [...this.#accounts]
      .filter(({ unreservedBytes }) => unreservedBytes > 0)
      .toSorted((a, b) => b.unreservedBytes * (1 + b.unreadPolls) - a.unreservedBytes * (1 + a.unreadPolls));
  }

  get #isFull(): boolean {
    return this.#memory.standingBytes >= this.#memory.limits.connectionBytes;
  }

  #isGreedy({ standingBytes }: HostAccount): boolean {
    return standingBytes > this.#memory.limits.connectionBytes * GREEDY_HOST_FRACTION;
  }

  #findGreed(): Greed {
    const { connectionBytes } = this.#memory.limits;
    const large = [...this.#accounts]
      .filter(({ standingBytes }) => standingBytes > connectionBytes * LARGE_CONNECTION_FRACTION)
      .toSorted((a, b) => b.host.standingBytes - a.host.standingBytes || b.standingBytes - a.standingBytes);
    if (large.reduce((sum, { standingBytes }) => sum + standingBytes, 0) > connectionBytes / 2)
      return { accounts: large };
    const [host] = [...this.#hosts.values()]
      .filter((each) => this.#isGreedy(each))
      .toSorted((a, b) => b.standingBytes - a.standingBytes);
    return { accounts: [...(host?.connections ?? [])].toReversed(), host };
  }
}

/** Yields connections of the host that has the most input, large and silent ones first. The caller closes each at once. */
function* largestHostFirst(accounts: Iterable<ConnectionAccount>): Generator<ConnectionAccount> {
  const holders = [...accounts].filter(({ inputBytes }) => inputBytes > 0);
  const sorted = holders.toSorted((a, b) => a.evictionScore - b.evictionScore);
  const hosts = Map.groupBy(sorted, ({ host }) => host);
  while (hosts.size > 0) {
    const [host, ofHost] = [...hosts].reduce((a, b) => (b[0].inputBytes > a[0].inputBytes ? b : a));
    const account = ofHost.pop();
    if (account) yield account;
    else hosts.delete(host);
  }
}

// Chooses the connections to close when neither back-pressure nor refusing newcomers has kept a limit.

import type { ConnectionAccount } from "./connection-account.ts";
import type { Ledger } from "./ledger.ts";
import { GREEDY_HOST_SHARE, LARGE_CONNECTION_SHARE, MAX_LARGE_CONNECTIONS_SHARE } from "./limits.ts";

/** The cause that the log gives for a closed connection. */
export type EvictionReason =
  | "the client does not read its responses"
  | "the client's host uses the most memory"
  | "the client has not finished connecting"
  | "the connection is the newest"
  | "too many requests are waiting for memory";

/** The open connections of one client host, oldest first. */
export interface HostAccounts {
  readonly ledger: Ledger;
  readonly accounts: Set<ConnectionAccount>;
}

/**
 * Yields connections of the host that has the most memory in transit, large and silent ones first. The caller closes
 * each before it asks for the next.
 */
export function* byTransitMemory(accounts: Iterable<ConnectionAccount>): Generator<ConnectionAccount> {
  const holders = [...accounts].filter(({ ledger }) => ledger.transitBytes > 0);
  const sorted = holders.toSorted((a, b) => a.evictionScore - b.evictionScore);
  const hosts = Map.groupBy(sorted, ({ hostLedger }) => hostLedger);
  while (hosts.size > 0) {
    const [ledger, ofHost] = [...hosts].reduce((a, b) => (b[0].transitBytes > a[0].transitBytes ? b : a));
    const account = ofHost.pop();
    if (account) yield account;
    else hosts.delete(ledger);
  }
}

/**
 * Returns the connections that take an unfair part of the budget for connections, in the order in which to close them.
 * These are the large connections if they hold too much together, and otherwise those of a host that holds too much.
 */
export function greedyConnections(
  hosts: Iterable<HostAccounts>,
  budgetBytes: number,
): { readonly accounts: readonly ConnectionAccount[]; readonly isWholeHost: boolean } {
  const all = [...hosts];
  const large = all.flatMap(({ accounts }) =>
    [...accounts].filter(({ ledger }) => ledger.standingBytes > budgetBytes * LARGE_CONNECTION_SHARE),
  );
  if (large.reduce((sum, { ledger }) => sum + ledger.standingBytes, 0) > budgetBytes * MAX_LARGE_CONNECTIONS_SHARE)
    return { accounts: large.toSorted(largestHostAndConnectionFirst), isWholeHost: false };
  const [host] = all
    .filter(({ ledger }) => isGreedyHost(ledger, budgetBytes))
    .toSorted((a, b) => b.ledger.standingBytes - a.ledger.standingBytes);
  return { accounts: [...(host?.accounts ?? [])].toReversed(), isWholeHost: true };
}

export function isGreedyHost({ standingBytes }: Ledger, budgetBytes: number): boolean {
  return standingBytes > budgetBytes * GREEDY_HOST_SHARE;
}

function largestHostAndConnectionFirst(a: ConnectionAccount, b: ConnectionAccount): number {
  return b.hostLedger.standingBytes - a.hostLedger.standingBytes || b.ledger.standingBytes - a.ledger.standingBytes;
}

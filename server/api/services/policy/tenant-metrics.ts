import type { AccountTable } from "../../../state/policy/account-table.ts";
import type { Account } from "../../../state/policy/account.ts";
import type { ActivePolicy } from "../../../state/policy/active-policy.ts";
import type { Activity } from "../../../state/policy/activity.ts";
import type { LabeledValue, Metrics } from "../../../lib/ports/metrics.ts";
import { registerRows } from "../telemetry/metric-rows.ts";

/** The maximum number of accounts that appear in the metrics. It bounds the size and the duration of a scrape. */
export const MAX_EXPORTED_ACCOUNTS = 3000;

/** Registers the usage, the limits and the traffic of each prefix and user in the policy. */
export function registerTenantMetrics(policy: ActivePolicy, metrics: Metrics): void {
  const series = (read: (account: Account) => readonly LabeledValue[]) => (): readonly LabeledValue[] =>
    exportedAccounts(policy.accounts).flatMap(read);
  const usage = (quota: "keys" | "bytes") =>
    series((account) =>
      account.scope === "prefix" ? [{ labels: { prefix: account.name }, value: account[quota] }] : [],
    );
  // Series that are zero are left out, because most of 1,000 tenants are never delayed and many have no watches.
  const traffic = (read: (activity: Activity) => number) =>
    series(({ scope, name, activity }) =>
      read(activity) > 0 ? [{ labels: { [scope]: name }, value: read(activity) }] : [],
    );
  registerRows(metrics, {
    gauges: [
      ["kvorum_tenant_keys", "The number of keys under a prefix.", usage("keys")],
      ["kvorum_tenant_bytes", "The size of the current keys and values under a prefix.", usage("bytes")],
      ["kvorum_tenant_limit", "A limit of a prefix or a user.", series((account) => byLimit(account, account.limits))],
      ["kvorum_tenant_watches", "The number of open watches on this member.", traffic(({ watches }) => watches)],
      [
        "kvorum_tenant_leases",
        "The number of existing leases that this member has granted to a user since it started.",
        traffic(({ leases }) => leases),
      ],
      [
        "kvorum_policy_too_many_tenants",
        "1 if some tenants share one account, because there are more than the maximum.",
        () => Number(policy.accounts.hasOverflowed),
      ],
    ],
    counters: [
      [
        "kvorum_tenant_requests_total",
        "The total number of requests that this member admitted.",
        traffic(({ requests }) => requests),
      ],
      [
        "kvorum_tenant_read_bytes_total",
        "The total size of the responses and watch events.",
        traffic(({ readBytes }) => readBytes),
      ],
      [
        "kvorum_tenant_written_bytes_total",
        "The total size of the keys and values in the admitted writes.",
        traffic(({ writtenBytes }) => writtenBytes),
      ],
      [
        "kvorum_tenant_delayed_requests_total",
        "The total number of requests that waited for a rate limit.",
        traffic(({ delayedRequests }) => delayedRequests),
      ],
      [
        "kvorum_tenant_delay_seconds_total",
        "The total time that requests waited for a rate limit.",
        traffic(({ delayMs }) => delayMs / 1000),
      ],
      [
        "kvorum_tenant_refused_requests_total",
        "The total number of requests that this member refused, by the limit that they exceeded.",
        series((account) => byLimit(account, account.activity.refusals)),
      ],
    ],
  });
}

function byLimit({ scope, name }: Account, values: Readonly<Record<string, number>>): readonly LabeledValue[] {
  return Object.entries(values).map(([limit, value]) => ({ labels: { [scope]: name, limit }, value }));
}

/** If there are too many accounts, prefers the named ones, and then the fullest and the largest tenants. */
function exportedAccounts(accounts: AccountTable): readonly Account[] {
  const named = [...accounts.namedAccounts()];
  const tenants = [...accounts.tenantAccounts()];
  const maxTenants = MAX_EXPORTED_ACCOUNTS - named.length;
  if (tenants.length > maxTenants) tenants.sort((a, b) => usedShare(b) - usedShare(a) || b.bytes - a.bytes);
  return [...named, ...tenants.slice(0, maxTenants)];
}

function usedShare({ keys, bytes, limits }: Account): number {
  return Math.max(keys / Math.max(limits.keys ?? Infinity, 1), bytes / Math.max(limits.bytes ?? Infinity, 1));
}

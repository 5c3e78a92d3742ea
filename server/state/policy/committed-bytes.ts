import type { AccountTable } from "./account-table.ts";
import type { Account } from "./account.ts";

/**
 * Returns the sum of the byte quotas, including those of the tenants that currently have keys. A quota that lies within
 * another one does not count.
 */
export function committedBytes(accounts: AccountTable): number {
  const isOutermost = (account: Account): boolean =>
    !accounts
      .forKey(account.prefix)
      .some((other) => other !== account && hasByteQuota(other) && account.prefix.startsWith(other.prefix));
  // Only the shared account of an `eachUnder` entry ends with "*". It is usually empty.
  const named = [...accounts.namedAccounts()].filter(({ prefix, keys }) => keys > 0 || !prefix.endsWith("*"));
  const tenants = [...accounts.tenantAccounts()].filter(({ keys }) => keys > 0);
  return [...named, ...tenants]
    .filter((account) => hasByteQuota(account) && isOutermost(account))
    .reduce((sum, { limits }) => sum + (limits.bytes ?? 0), 0);
}

function hasByteQuota({ limits }: Account): boolean {
  return limits.bytes !== undefined;
}

import type { ByteString } from "../../../lib/base/byte-string.ts";
import { keyUnits, Pace } from "../../../lib/base/pace.ts";
import type { Slices } from "../../../lib/base/slices.ts";
import type { Account } from "../account.ts";
import { bareDemand, type Demand, type DemandSources } from "./demand.ts";

/** Returns the demands of a read of a lease's keys. The user pays for the response, and each prefix for its own keys. */
export function* leaseKeysDemands(
  { accounts, user }: DemandSources,
  keys: readonly ByteString[],
): Slices<readonly Demand[]> {
  const bytesByAccount = new Map<Account, number>();
  const pace = new Pace();
  let totalBytes = 0;
  for (const key of keys) {
    totalBytes += key.length;
    for (const account of accounts.forKey(key))
      bytesByAccount.set(account, (bytesByAccount.get(account) ?? 0) + key.length);
    if (pace.shouldYield(keyUnits(key.length))) yield;
  }
  const demands = Array.from(bytesByAccount, ([account, bytes]) => readDemand(account, bytes, bytes));
  return user ? [readDemand(user, totalBytes, Infinity), ...demands] : demands;
}

/** Returns the demands of a list of all leases. It names no keys, so only the user pays. */
export function leaseListDemands({ user }: DemandSources): readonly Demand[] {
  return user ? [{ ...readDemand(user, 0, Infinity), isList: true }] : [];
}

function readDemand(account: Account, knownReadBytes: number, maxReadBytes: number): Demand {
  return { ...bareDemand(account, 0), knownReadBytes, maxReadBytes };
}

import type { Slices } from "../../lib/base/slices.ts";
import type { Mvcc } from "../mvcc/mvcc.ts";
import { AccountTable } from "./account-table.ts";
import { LeaseOwners } from "./lease-owners.ts";
import type { Policy } from "./policy.ts";
import { UsageCounter } from "./usage-counter.ts";

/** The policy that a member enforces, with its accounts. It is empty until the first `adopt` has finished. */
export class ActivePolicy {
  readonly leaseOwners = new LeaseOwners();
  readonly #maxTenants: number | undefined;
  #policy: Policy = { limits: [], auditRules: [] };
  #accounts = new AccountTable([]);
  #mvcc: Mvcc | undefined;
  #stopCounting: (() => void) | undefined;

  constructor(maxTenants?: number) {
    this.#maxTenants = maxTenants;
  }

  get policy(): Policy {
    return this.#policy;
  }

  /** The accounts. A policy change replaces the table and its accounts, but not their activity. */
  get accounts(): AccountTable {
    return this.#accounts;
  }

  /** Checks whether the accounts are up to date for this policy and this store. A snapshot replaces the store. */
  isCurrent(policy: Policy, mvcc: Mvcc): boolean {
    return policy === this.#policy && mvcc === this.#mvcc && !this.#accounts.needsRecount;
  }

  /**
   * Counts the usage under a policy in time slices, and then puts that policy in force. The previous policy and its
   * totals apply until then. Run one adoption at a time.
   */
  *adopt(policy: Policy, mvcc: Mvcc): Slices<void> {
    const accounts = new AccountTable(policy.limits, this.#maxTenants);
    // If there are too many tenants, those that already have an account keep one.
    for (const { prefix, keys } of this.#accounts.tenantAccounts()) if (keys > 0) accounts.forKey(prefix);
    const counter = new UsageCounter(accounts);
    const stopCounting = accounts.hasPrefixes ? mvcc.observeKeys(counter) : undefined;
    if (accounts.hasPrefixes) yield* counter.count(mvcc.index);
    accounts.inheritActivity(this.#accounts);
    this.#stopCounting?.();
    this.#stopCounting = stopCounting;
    this.#policy = policy;
    this.#accounts = accounts;
    this.#mvcc = mvcc;
  }
}

import type { ByteString } from "../../lib/base/byte-string.ts";
import { lowerBound, upperBound } from "../../lib/base/sorted-array.ts";
import { isUnderPrefix, isWithin, type KeyRange } from "../mvcc/key-range.ts";
import { Account } from "./account.ts";
import type { LimitEntry } from "./policy.ts";
import { TenantGroup } from "./tenant-group.ts";

/**
 * The `eachUnder` entries divide this number of tenants evenly, so that the tenants of one entry cannot displace those
 * of another. Each entry still has space for `MIN_GROUP_TENANTS`.
 */
const MAX_TENANTS = 10_000;
const MIN_GROUP_TENANTS = 1000;

/** The entries of one prefix. */
interface PrefixNode {
  readonly prefix: ByteString;
  /** The node of the longest prefix that contains this one. */
  readonly parent: PrefixNode | undefined;
  account: Account | undefined;
  group: TenantGroup | undefined;
}

/** The accounts of one policy. It finds the accounts of a key in logarithmic time. */
export class AccountTable {
  /** The prefixes of the entries in ascending order. `#nodes` has the same order. */
  readonly #prefixes: readonly ByteString[];
  readonly #nodes: PrefixNode[] = [];
  readonly #users = new Map<string, Account>();
  readonly #groups: readonly TenantGroup[];
  /** The last result of `forKey`. The rate limits and the quotas look up the same key in turn. */
  #lastKey: ByteString | undefined;
  #lastAccounts: readonly Account[] = [];

  constructor(entries: readonly LimitEntry[], maxTenants = maxGroupTenants(entries)) {
    const prefixEntries = entries.filter((entry) => entry.kind !== "user");
    this.#prefixes = [...new Set(prefixEntries.map(({ prefix }) => prefix))].toSorted();
    for (const prefix of this.#prefixes) {
      const parent = closestContaining(this.#nodes.at(-1), prefix);
      this.#nodes.push({ prefix, parent, account: undefined, group: undefined });
    }
    const overrides = new Set(prefixEntries.filter(({ kind }) => kind === "prefix").map(({ prefix }) => prefix));
    for (const { kind, prefix, limits } of prefixEntries) {
      const node = this.#nodeOf(prefix) as PrefixNode;
      if (kind === "prefix") node.account = Account.forPrefix(prefix, limits);
      else node.group = new TenantGroup(prefix, limits, maxTenants, overrides);
    }
    this.#groups = this.#nodes.flatMap(({ group }) => group ?? []);
    for (const entry of entries)
      if (entry.kind === "user") this.#users.set(entry.user, Account.forUser(entry.user, entry.limits));
  }

  get hasPrefixes(): boolean {
    return this.#nodes.length > 0;
  }

  get hasUsers(): boolean {
    return this.#users.size > 0;
  }

  /** Whether some tenants share an account, because there were too many. */
  get hasOverflowed(): boolean {
    return this.#groups.some(({ hasOverflowed }) => hasOverflowed);
  }

  get needsRecount(): boolean {
    return this.#groups.some(({ needsRecount }) => needsRecount);
  }

  /** The accounts that the policy's entries name, and the shared account of each `eachUnder` entry. */
  *namedAccounts(): Generator<Account> {
    for (const { account, group } of this.#nodes) {
      if (account) yield account;
      if (group) yield group.shared;
    }
    yield* this.#users.values();
  }

  /** The accounts of the tenants under the `eachUnder` entries. */
  *tenantAccounts(): Generator<Account> {
    for (const group of this.#groups) yield* group.tenants;
  }

  forUser(user: string): Account | undefined {
    return this.#users.get(user);
  }

  /** Returns the accounts whose prefix contains the key. It creates the account of a new tenant. */
  forKey(key: ByteString): readonly Account[] {
    if (key === this.#lastKey) return this.#lastAccounts;
    const accounts: Account[] = [];
    for (let node = this.#nodeOf(key); node; node = node.parent) {
      const tenant = node.group?.accountOf(key);
      if (tenant) accounts.push(tenant);
      if (node.account) accounts.push(node.account);
    }
    this.#lastKey = key;
    this.#lastAccounts = accounts;
    return accounts;
  }

  /** Returns the accounts whose prefix overlaps the range. */
  forRange(range: KeyRange): readonly Account[] {
    const { from, to } = range;
    if (range.isSingle) return this.forKey(from);
    const accounts = new Set(this.forKey(from));
    for (let node = this.#nodeOf(from); node; node = node.parent) {
      const tenantPrefix = node.group?.tenantPrefix(from);
      if (node.group && !(tenantPrefix && isUnderPrefix(range, tenantPrefix))) addTenants(accounts, node.group, range);
    }
    const end = to === undefined ? this.#nodes.length : lowerBound(this.#prefixes, to);
    for (const { account, group } of this.#nodes.slice(upperBound(this.#prefixes, from), end)) {
      if (account) accounts.add(account);
      if (group) addTenants(accounts, group, range);
    }
    return [...accounts];
  }

  /** Gives each account the activity of the account with the same name in the table that this one replaces. */
  inheritActivity(previous: AccountTable): void {
    previous.dropUnusedTenants();
    for (const { scope, name, prefix, activity } of [...previous.namedAccounts(), ...previous.tenantAccounts()]) {
      const heir = scope === "user" ? this.forUser(name) : this.forKey(prefix).find((next) => next.name === name);
      activity.setLimits(heir?.limits ?? {});
      if (heir) heir.activity = activity;
    }
  }

  dropUnusedTenants(): void {
    this.#lastKey = undefined;
    for (const group of this.#groups) group.dropUnused();
  }

  /** Returns the node of the longest prefix that contains the key. */
  #nodeOf(key: ByteString): PrefixNode | undefined {
    const index = upperBound(this.#prefixes, key);
    return index === 0 ? undefined : closestContaining(this.#nodes[index - 1], key);
  }
}

function maxGroupTenants(entries: readonly LimitEntry[]): number {
  const groups = entries.filter(({ kind }) => kind === "eachUnder").length;
  return Math.max(MIN_GROUP_TENANTS, Math.floor(MAX_TENANTS / groups));
}

/** Every prefix of a key is also a prefix of the last node that does not sort after the key, which is `start`. */
function closestContaining(start: PrefixNode | undefined, key: ByteString): PrefixNode | undefined {
  let node = start;
  while (node && !key.startsWith(node.prefix)) node = node.parent;
  return node;
}

/**
 * Adds the tenants whose prefix lies in the range. An empty shared account counts only if there are none. Otherwise all
 * tenants that leave out their trailing slash would share its limits.
 */
function addTenants(accounts: Set<Account>, group: TenantGroup, range: KeyRange): void {
  const tenants = [...group.tenants].filter(({ prefix }) => isWithin(range, prefix));
  if (tenants.length > 0 && group.shared.keys === 0) accounts.delete(group.shared);
  else accounts.add(group.shared);
  for (const tenant of tenants) accounts.add(tenant);
}

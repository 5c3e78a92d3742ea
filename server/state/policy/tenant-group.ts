import type { ByteString } from "../../lib/base/byte-string.ts";
import { copyPrefix } from "../mvcc/key-prefix.ts";
import { Account } from "./account.ts";
import { MAX_NAME_BYTES, type Limits } from "./policy.ts";

const SLASH = 0x2f;

/** The tenants of one `eachUnder` entry. A tenant's prefix is the entry's prefix, a path segment and a slash. */
export class TenantGroup {
  /** The account of the keys that have no further slash, and of the tenants that exceed a maximum. */
  readonly shared: Account;
  readonly #prefix: ByteString;
  readonly #limits: Limits;
  readonly #maxTenants: number;
  /** The prefixes that have their own entry, which replaces this one. */
  readonly #overrides: ReadonlySet<ByteString>;
  readonly #tenants = new Map<ByteString, Account>();
  /** A cache of `#tenants`. A lookup by string costs microseconds, because V8 first internalizes the string. */
  readonly #recentByHash = new Map<number, Account>();
  /**
   * Whether a tenant has been refused an account. No account is created from then on, because the shared account may
   * already count some of the new tenant's keys.
   */
  #hasOverflowed = false;

  constructor(prefix: ByteString, limits: Limits, maxTenants: number, overrides: ReadonlySet<ByteString>) {
    this.shared = Account.forPrefix(`${prefix}*`, limits);
    this.#prefix = prefix;
    this.#limits = limits;
    this.#maxTenants = maxTenants;
    this.#overrides = overrides;
  }

  get tenants(): Iterable<Account> {
    return this.#tenants.values();
  }

  get hasOverflowed(): boolean {
    return this.#hasOverflowed;
  }

  /** Whether enough tenants have left since an overflow that a new count would give others their own accounts. */
  get needsRecount(): boolean {
    return this.#hasOverflowed && this.#tenants.size <= 0.9 * this.#maxTenants;
  }

  /** Returns the prefix of the tenant that owns a key under this group's prefix, or undefined if no tenant does. */
  tenantPrefix(key: ByteString): ByteString | undefined {
    const slash = key.indexOf("/", this.#prefix.length);
    return slash < 0 || slash - this.#prefix.length > MAX_NAME_BYTES ? undefined : key.slice(0, slash + 1);
  }

  /**
   * Returns the account of a key under this group's prefix, and creates it if necessary. Returns undefined if the
   * key's tenant has its own entry.
   */
  accountOf(key: ByteString): Account | undefined {
    const hash = segmentHash(key, this.#prefix.length);
    const recent = this.#recentByHash.get(hash);
    if (recent && key.startsWith(recent.prefix)) return recent;
    const prefix = this.tenantPrefix(key);
    if (prefix === undefined) return this.shared;
    const account = this.#tenants.get(prefix) ?? (this.#overrides.has(prefix) ? undefined : this.#addTenant(prefix));
    if (account && account !== this.shared) this.#recentByHash.set(hash, account);
    return account;
  }

  /** Drops the accounts of the tenants that have no keys and no requests. */
  dropUnused(): void {
    this.#recentByHash.clear();
    for (const [prefix, { keys, activity }] of this.#tenants)
      if (keys === 0 && activity.isIdle) this.#tenants.delete(prefix);
  }

  #addTenant(prefix: ByteString): Account {
    this.#hasOverflowed ||= this.#tenants.size >= this.#maxTenants;
    if (this.#hasOverflowed) return this.shared;
    const account = Account.forPrefix(copyPrefix(prefix, prefix.length), this.#limits);
    this.#tenants.set(account.prefix, account);
    return account;
  }
}

/** Returns a 16-bit hash of the path segment that starts at `from`. */
function segmentHash(key: ByteString, from: number): number {
  const end = Math.min(key.length, from + MAX_NAME_BYTES);
  let hash = 0;
  for (let i = from; i < end && key.charCodeAt(i) !== SLASH; i++) hash = (hash * 31 + key.charCodeAt(i)) & 0xffff;
  return hash;
}

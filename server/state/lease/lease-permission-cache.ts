import type { ByteString } from "../../lib/base/byte-string.ts";

/** The maximum number of cache entries for one lease. Adding one more clears the cache. */
const MAX_CACHE_ENTRIES = 8;
/**
 * The maximum number of newly attached keys that a cache entry tracks. If more are attached before the entry's next
 * check, that check examines all keys again.
 */
const MAX_UNCHECKED_KEYS = 10_000;

/** Keys that are attached to a lease. */
interface AttachedKeys {
  has(key: ByteString): boolean;
  keys(): Iterable<ByteString>;
}

interface CacheEntry {
  /** The keys that still have to be checked. Undefined means all keys. */
  uncheckedKeys: ByteString[] | undefined;
  /** The key at which the last check failed. It is checked first the next time, if it is still attached. */
  lastCheckedKey: ByteString | undefined;
}

/**
 * Caches whether a user may access every key of a lease. Each put to the lease needs that check, so only the keys
 * attached since the user's last check are examined. Otherwise n puts would cost n² checks.
 */
export class LeasePermissionCache {
  readonly #entries = new Map<string, CacheEntry>();

  onAttached(key: ByteString): void {
    for (const entry of this.#entries.values()) {
      if (entry.uncheckedKeys && entry.uncheckedKeys.push(key) > MAX_UNCHECKED_KEYS) entry.uncheckedKeys = undefined;
    }
  }

  /**
   * Runs `check` on the keys that have not passed it yet, and propagates its error. `cacheKey` identifies the
   * permission being checked. Calls with the same `cacheKey` must pass equivalent `check` functions.
   */
  check(keys: AttachedKeys, cacheKey: string, check: (key: ByteString) => void): void {
    const entry = this.#getOrCreateEntry(cacheKey);
    if (entry.lastCheckedKey !== undefined && keys.has(entry.lastCheckedKey)) check(entry.lastCheckedKey);
    for (const key of entry.uncheckedKeys ?? keys.keys()) {
      if (!keys.has(key)) continue;
      entry.lastCheckedKey = key;
      check(key);
    }
    entry.uncheckedKeys = [];
    entry.lastCheckedKey = undefined;
  }

  #getOrCreateEntry(cacheKey: string): CacheEntry {
    const existing = this.#entries.get(cacheKey);
    if (existing) return existing;
    if (this.#entries.size === MAX_CACHE_ENTRIES) this.#entries.clear();
    const entry: CacheEntry = { uncheckedKeys: undefined, lastCheckedKey: undefined };
    this.#entries.set(cacheKey, entry);
    return entry;
  }
}

import type { ByteString } from "../base/byte-string.ts";

/** Judges remembered for one lease; one more, and all are forgotten. */
const MAX_CACHE_ENTRIES = 8;
/** Keys attached since a judge has looked. With more of them it looks at all again. */
const MAX_UNCHECKED_KEYS = 10_000;

/** Keys that are attached to a lease. */
interface AttachedKeys {
  has(key: ByteString): boolean;
  keys(): Iterable<ByteString>;
}

interface CacheEntry {
  /** What is to be judged yet; undefined: every key. */
  uncheckedKeys: ByteString[] | undefined;
  /** Judged last, and refused if it is still here at the next look. */
  lastCheckedKey: ByteString | undefined;
}

/**
 * Whether somebody may touch every key of a lease. Each put to the lease asks that, so a judge looks only at what has been
 * attached since its last look: otherwise n puts would cost n² checks.
 */
export class LeasePermissionCache {
  readonly #entries = new Map<string, CacheEntry>();

  onAttached(key: ByteString): void {
    for (const entry of this.#entries.values()) {
      if (entry.uncheckedKeys && entry.uncheckedKeys.push(key) > MAX_UNCHECKED_KEYS) entry.uncheckedKeys = undefined;
    }
  }

  /** Throws what `check` throws for a key. `judge` names the check: the same name has to mean the same verdicts. */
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

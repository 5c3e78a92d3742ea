import { must } from "../../lib/base/assert.ts";
import type { LeaseId } from "../../lib/base/ids.ts";
import { TINY_BYTES } from "../../lib/memory/client-limits.ts";
import { BATCH_BYTES, fetchInBatches, newCacheAllowance, type Fetching, type RecordCache } from "./fetching.ts";
import type { KeyHistory } from "./key-history.ts";
import type { KeyLeases } from "./key-leases.ts";
import type { KeyRange } from "./key-range.ts";
import { recordBytes, versionName, type KeyVersion } from "./key-version.ts";
import { decodeRecord } from "./record-codec.ts";
import { ChangedKey } from "./txn-index.ts";

/** Where a key's lease is found. The lessor has that of its newest version, and the record that of any other. */
export interface LeaseSources {
  readonly leases: Pick<KeyLeases, "leaseOf" | "mayHaveKeysIn">;
  readonly cache: RecordCache;
  /** Called before the records of these versions are read. */
  readonly onFetch?: (versions: readonly KeyVersion[]) => void;
}

/** Finds the leases of one slice of keys. The caller repeats the slice until no lease is missing. */
export class LeaseFinder {
  readonly #sources: LeaseSources;
  readonly #known = new Map<string, LeaseId>();
  readonly #allowance = newCacheAllowance();
  #missing: KeyVersion[] = [];
  #reservedBytes = TINY_BYTES;
  #mayHaveLeases = true;

  constructor(sources: LeaseSources) {
    this.#sources = sources;
  }

  /** Begins a slice of this range. Asking the lessor for each key would take most of a list's time. */
  begin({ from, to }: KeyRange): void {
    this.#mayHaveLeases = this.#sources.leases.mayHaveKeysIn(from, to);
  }

  /**
   * Returns 0 for a lease that is missing. A write changes the index first, so the lessor is never ahead of it. A
   * `ChangedKey` hides the key's later versions, so the lessor may be ahead of that.
   */
  find(version: KeyVersion, history: KeyHistory): LeaseId {
    if (!(history instanceof ChangedKey) && history.newest().main === version.main) {
      const lease = this.#mayHaveLeases ? this.#sources.leases.leaseOf(history.key) : 0n;
      // A repetition keeps every lease, so that writes during its fetch cannot cause one repetition after another.
      if (this.#known.size > 0) this.#known.set(versionName(version), lease);
      return lease;
    }
    const lease = this.#known.get(versionName(version));
    if (lease === undefined) this.#missing.push(version);
    return lease ?? 0n;
  }

  /** Reads the records of the missing leases. Returns false, and forgets the slice, if there are none. */
  *fetchMissing(): Fetching<boolean> {
    const missing = this.#missing;
    this.#missing = [];
    if (missing.length === 0) {
      this.#known.clear();
      return false;
    }
    this.#sources.onFetch?.(missing);
    const bytes = Math.min(recordBytes(missing), BATCH_BYTES);
    if (bytes > this.#reservedBytes) yield bytes - this.#reservedBytes;
    this.#reservedBytes = Math.max(bytes, this.#reservedBytes);
    let next = 0;
    for (const batch of fetchInBatches(this.#sources.cache, missing, this.#allowance))
      for (const record of yield* batch)
        this.#known.set(versionName(must(missing[next++])), decodeRecord(record).lease);
    return true;
  }
}

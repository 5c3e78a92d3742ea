import { byteString, type ByteString } from "../../../lib/base/byte-string.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { RangeRequest, RangeResponse } from "../../../lib/proto/gen/rpc_pb.js";
import { encodeRange } from "../../../lib/proto/range-codec.ts";
import type { KeyInterval } from "../keys/key-namespace.ts";
import { spanOf, spansOverlap, type KeySpan } from "../keys/key-span.ts";
import type { Relayed } from "../upstream/upstream-kv.ts";

/**
 * The maximum number of cached responses (etcd's DefaultMaxEntries). The least recently used response is evicted first.
 */
const MAX_ENTRIES = 2048;
/** Only the cluster knows of writes that bypass the proxy, and whether it still serves callers without a user. */
export const MAX_AGE_MS = 1000;
/** A full cache evicts this share at once, because a Map passes over all deleted entries to find its oldest. */
const EVICTED_SHARE = 1 / 64;

interface Entry extends KeySpan {
  readonly id: string;
  readonly response: Relayed<RangeResponse>;
  readonly expiryMs: number;
}

/** A range request in flight whose response may be cached. The caller must always call `discard`. */
export interface PendingRange {
  /** Caches the response, unless its keys were invalidated while the request was in flight. */
  store(response: Relayed<RangeResponse>): void;
  /** Stops tracking the request. Has no effect after `store`. */
  discard(): void;
}

/**
 * Caches range responses for serializable reads. Writes through this proxy invalidate the affected entries. An entry
 * expires `maxAgeMs` after its request was sent.
 *
 * Unlike etcd's proxy, this cache does not store a response whose keys were written while the request was in flight.
 */
export class RangeCache {
  readonly #entries = new Map<string, Entry>();
  /**
   * The entries that a write can outdate, by their key if they have only one, and otherwise under undefined. A put
   * therefore need not search the whole cache.
   */
  readonly #byKey = new Map<ByteString | undefined, Set<Entry>>();
  readonly #pending = new Set<KeySpan & { isStale: boolean }>();
  readonly #maxEntries: number;
  readonly #maxAgeMs: number;
  #compactedRevision = -1n;

  constructor({ maxEntries = MAX_ENTRIES, maxAgeMs = MAX_AGE_MS } = {}) {
    this.#maxAgeMs = maxAgeMs;
    this.#maxEntries = maxEntries;
  }

  get size(): number {
    return this.#entries.size;
  }

  /**
   * Returns the cached response, or undefined on a miss. Throws a `compacted` error for a compacted revision, as the
   * cluster would.
   */
  get(request: RangeRequest): Relayed<RangeResponse> | undefined {
    const id = cacheKey(request);
    if (request.revision > 0n && request.revision < this.#compactedRevision) {
      this.#remove(this.#entries.get(id));
      throw new DomainError("compacted");
    }
    const entry = this.#entries.get(id);
    if (!entry || entry.expiryMs <= performance.now()) {
      this.#remove(entry);
      return undefined;
    }
    // A Map keeps insertion order, so reinserting marks the entry as most recently used.
    this.#entries.delete(id);
    this.#entries.set(id, entry);
    return entry.response;
  }

  /** Starts tracking a range request that is about to be sent to the cluster. */
  begin(request: RangeRequest): PendingRange {
    const pending = { ...spanOf(request), isStale: false, expiryMs: performance.now() + this.#maxAgeMs };
    this.#pending.add(pending);
    return {
      store: (response) => {
        this.#pending.delete(pending);
        if (!pending.isStale) this.#add(request, pending, response);
      },
      discard: () => {
        this.#pending.delete(pending);
      },
    };
  }

  /** Invalidates the entries and pending requests for keys that are being written or have been written. */
  invalidate(keys: KeyInterval): void {
    const changed = spanOf(keys);
    for (const pending of this.#pending) if (spansOverlap(pending, changed)) pending.isStale = true;
    const key = onlyKey(changed);
    for (const group of key === undefined ? this.#byKey.values() : [this.#byKey.get(key), this.#byKey.get(undefined)])
      for (const entry of group ?? []) if (spansOverlap(entry, changed)) this.#remove(entry);
  }

  /** Records a compaction. Reads below this revision fail afterwards. */
  compact(revision: bigint): void {
    if (revision > this.#compactedRevision) this.#compactedRevision = revision;
  }

  #add(
    request: RangeRequest,
    { from, to, expiryMs }: Omit<Entry, "id" | "response">,
    response: Relayed<RangeResponse>,
  ): void {
    const hasFixedRevision = request.revision !== 0n;
    if (hasFixedRevision && request.revision <= this.#compactedRevision) return;
    const id = cacheKey(request);
    const entry = { id, from, to, response, expiryMs };
    this.#remove(this.#entries.get(id));
    this.#entries.set(id, entry);
    const key = onlyKey(entry);
    // Later writes do not affect a read at a fixed revision.
    if (!hasFixedRevision) this.#byKey.set(key, (this.#byKey.get(key) ?? new Set()).add(entry));
    if (this.#entries.size <= this.#maxEntries) return;
    for (const oldest of this.#entries.values()) {
      this.#remove(oldest);
      if (this.#entries.size <= this.#maxEntries - Math.floor(this.#maxEntries * EVICTED_SHARE)) return;
    }
  }

  #remove(entry: Entry | undefined): void {
    if (!entry) return;
    this.#entries.delete(entry.id);
    const key = onlyKey(entry);
    const group = this.#byKey.get(key);
    if (group?.delete(entry) === true && group.size === 0) this.#byKey.delete(key);
  }
}

/** Returns a span's key if it has exactly one. */
function onlyKey({ from, to }: KeySpan): ByteString | undefined {
  return to?.length === from.length + 1 && to.endsWith("\0") && to.startsWith(from) ? from : undefined;
}

/**
 * Returns the cache key for a request. The key ignores the `serializable` flag, so that the response to
 * a linearizable read can also serve a serializable read.
 */
function cacheKey(request: RangeRequest): string {
  return byteString(encodeRange({ ...request, serializable: true }));
}

import { toBinary } from "@bufbuild/protobuf";
import { byteString } from "../../base/byte-string.ts";
import { DomainError } from "../../base/domain-error.ts";
import { RangeRequestSchema, type RangeRequest, type RangeResponse } from "../../proto/gen/rpc_pb.js";
import type { KeyInterval } from "../keys/key-namespace.ts";
import { spanOf, spansOverlap, type KeySpan } from "../keys/key-span.ts";

/**
 * The maximum number of cached responses (etcd's DefaultMaxEntries). The least recently used response is evicted first.
 */
const MAX_ENTRIES = 2048;

interface Entry extends KeySpan {
  readonly response: RangeResponse;
  /** Whether the read specified a revision, so that later writes do not affect it. */
  readonly hasFixedRevision: boolean;
}

/** A range request in flight whose response may be cached. The caller must always call `discard`. */
export interface PendingRange {
  /** Caches the response, unless its keys were invalidated while the request was in flight. */
  store(response: RangeResponse): void;
  /** Stops tracking the request. Has no effect after `store`. */
  discard(): void;
}

/**
 * Caches range responses for serializable reads. Writes through this proxy invalidate the affected entries. As in
 * etcd's proxy, writes that bypass it are not detected.
 *
 * Unlike etcd's proxy, this cache does not store a response whose keys were written while the request was in flight.
 */
export class RangeCache {
  readonly #entries = new Map<string, Entry>();
  readonly #pending = new Set<KeySpan & { isStale: boolean }>();
  readonly #maxEntries: number;
  #compactedRevision = -1n;

  constructor(maxEntries = MAX_ENTRIES) {
    this.#maxEntries = maxEntries;
  }

  get size(): number {
    return this.#entries.size;
  }

  /**
   * Returns the cached response, or undefined on a miss. Throws a `compacted` error for a compacted revision, as the
   * cluster would.
   */
  get(request: RangeRequest): RangeResponse | undefined {
    const id = cacheKey(request);
    if (request.revision > 0n && request.revision < this.#compactedRevision) {
      this.#entries.delete(id);
      throw new DomainError("compacted");
    }
    const entry = this.#entries.get(id);
    if (!entry) return undefined;
    // A Map keeps insertion order, so reinserting marks the entry as most recently used.
    this.#entries.delete(id);
    this.#entries.set(id, entry);
    return entry.response;
  }

  /** Starts tracking a range request that is about to be sent to the cluster. */
  begin(request: RangeRequest): PendingRange {
    const pending = { ...spanOf(request), isStale: false };
    this.#pending.add(pending);
    return {
      store: (response) => {
        this.#pending.delete(pending);
        if (!pending.isStale) this.#add(request, response);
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
    for (const [id, entry] of this.#entries)
      if (!entry.hasFixedRevision && spansOverlap(entry, changed)) this.#entries.delete(id);
  }

  /** Records a compaction. Reads below this revision fail afterwards. */
  compact(revision: bigint): void {
    if (revision > this.#compactedRevision) this.#compactedRevision = revision;
  }

  #add(request: RangeRequest, response: RangeResponse): void {
    const hasFixedRevision = request.revision !== 0n;
    if (hasFixedRevision && request.revision <= this.#compactedRevision) return;
    const id = cacheKey(request);
    this.#entries.delete(id);
    this.#entries.set(id, { ...spanOf(request), response, hasFixedRevision });
    if (this.#entries.size <= this.#maxEntries) return;
    for (const oldest of this.#entries.keys()) {
      this.#entries.delete(oldest);
      return;
    }
  }
}

/**
 * Returns the cache key for a request. The key ignores the `serializable` flag, so that the response to
 * a linearizable read can also serve a serializable read.
 */
function cacheKey(request: RangeRequest): string {
  return byteString(toBinary(RangeRequestSchema, { ...request, serializable: true }));
}

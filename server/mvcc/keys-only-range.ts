import { must } from "../base/assert.ts";
import { DomainError } from "../base/domain-error.ts";
import type { LeaseId, Revision } from "../base/ids.ts";
import { TINY_BYTES } from "../memory/client-limits.ts";
import { RangeRequest_SortOrder as SortOrder, RangeRequest_SortTarget as SortTarget } from "../proto/gen/rpc_pb.js";
import type { RangeRequest } from "../proto/gen/rpc_pb.js";
import { lengthDelimitedSize } from "../proto/wire.ts";
import { BATCH_BYTES, fetchInBatches, newCacheAllowance, type Fetching, type RecordCache } from "./fetching.ts";
import type { KeyHistory } from "./key-history.ts";
import type { KeyLeases } from "./key-leases.ts";
import { keyRange, type KeyRange } from "./key-range.ts";
import { RECORD_OVERHEAD_BYTES, recordBytes, type KeyVersion } from "./key-version.ts";
import { rangeLimit, readRevision, revisionFilter, type RangeView } from "./range-plan.ts";
import { RangeResponseBuffer } from "./range-response-buffer.ts";
import { RangeWireResponse } from "./range-wire-response.ts";
import { decodeRecord, keyRecordSize, writeKeyRecord } from "./record-codec.ts";
import { revisionHeader } from "./response-header.ts";
import { VersionCollector } from "./version-collector.ts";

/** The most that a lease adds to a record's field: a tag, a varint of 64 bits, and a byte of the record's length. */
const MAX_LEASE_BYTES = 12;

/** Where a key's lease is found. The lessor has that of its newest version, and the record that of any other. */
export interface LeaseSources {
  readonly leases: Pick<KeyLeases, "leaseOf">;
  readonly cache: RecordCache;
}

/** Checks whether a range returns no values, and has the order of the key index. */
export function isIndexOnly({ keysOnly, countOnly, sortTarget, sortOrder }: RangeRequest): boolean {
  return keysOnly && !countOnly && sortTarget === SortTarget.KEY && sortOrder !== SortOrder.DESCEND;
}

/**
 * Serves a range that `isIndexOnly` accepts. It reads only the records of keys that have changed since its revision. One
 * pass over the index measures the response, and a second one writes it. The read therefore holds no keys while it waits
 * for its memory.
 */
export function* readKeysOnly(
  view: RangeView,
  sources: LeaseSources,
  request: RangeRequest,
): Fetching<RangeWireResponse> {
  view.countRange();
  const header = revisionHeader(view.currentRevision);
  const revision = readRevision(view, Number(request.revision));
  const [limit, filter] = [rangeLimit(request), revisionFilter(request)];
  const range = keyRange(request.key, request.rangeEnd);
  let [matches, bytes] = [0, 0];
  const measurer = new VersionCollector(revision, limit + 1, filter, (version, { keyLength }) => {
    if (++matches <= limit) bytes += lengthDelimitedSize(keyRecordSize(keyLength, version, 0n)) + MAX_LEASE_BYTES;
  });
  for (let rest: KeyRange | undefined = range; rest;) {
    checkNotCompacted(view, revision);
    rest = measurer.visit(view.index, rest);
    if (rest) yield;
  }
  const keyCount = Math.min(matches, limit);
  const reservedBytes = bytes + keyCount * RECORD_OVERHEAD_BYTES;
  if (reservedBytes > TINY_BYTES) yield reservedBytes;
  const buffer = new RangeResponseBuffer(bytes);
  const finder = new LeaseFinder(sources);
  for (let rest: KeyRange | undefined = range; rest && buffer.count < keyCount;) {
    checkNotCompacted(view, revision);
    const rollBack = buffer.checkpoint();
    const writer = new VersionCollector(revision, keyCount - buffer.count, filter, (version, history) => {
      const lease = finder.find(version, history);
      writeKeyRecord(buffer.beginRecord(keyRecordSize(history.keyLength, version, lease)), history, version, lease);
    });
    const next = writer.visit(view.index, rest);
    if (yield* finder.fetchMissing()) rollBack();
    else {
      rest = next;
      if (rest) yield;
    }
  }
  buffer.trim();
  const frame = { header, count: measurer.count, more: matches > limit, strip: undefined, sortAndLimit: undefined };
  return new RangeWireResponse(frame, buffer);
}

function checkNotCompacted(view: RangeView, revision: Revision): void {
  if (revision < view.cleanedRevision) throw new DomainError("compacted");
}

/** Finds the leases of one slice of keys. The caller repeats the slice until no lease is missing. */
class LeaseFinder {
  readonly #sources: LeaseSources;
  readonly #known = new Map<string, LeaseId>();
  readonly #allowance = newCacheAllowance();
  #missing: KeyVersion[] = [];
  #reservedBytes = TINY_BYTES;

  constructor(sources: LeaseSources) {
    this.#sources = sources;
  }

  /** Returns 0 for a lease that is missing. A write changes the index first, so the lessor is never ahead of it. */
  find(version: KeyVersion, history: KeyHistory): LeaseId {
    if (history.newest().main === version.main) {
      const lease = this.#sources.leases.leaseOf(history.key);
      // A repetition keeps every lease, so that writes during its fetch cannot cause one repetition after another.
      if (this.#known.size > 0) this.#known.set(nameOf(version), lease);
      return lease;
    }
    const lease = this.#known.get(nameOf(version));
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
    const bytes = Math.min(recordBytes(missing), BATCH_BYTES);
    if (bytes > this.#reservedBytes) yield bytes - this.#reservedBytes;
    this.#reservedBytes = Math.max(bytes, this.#reservedBytes);
    let next = 0;
    for (const batch of fetchInBatches(this.#sources.cache, missing, this.#allowance))
      for (const record of yield* batch) this.#known.set(nameOf(must(missing[next++])), decodeRecord(record).lease);
    return true;
  }
}

function nameOf({ main, sub }: KeyVersion): string {
  return `${String(main)} ${String(sub)}`;
}

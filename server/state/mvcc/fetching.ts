import { must } from "../../lib/base/assert.ts";
import { packIntoSlabs } from "../../lib/base/slab.ts";
import type { RevisionKey } from "../../storage/backend/revision.ts";

/**
 * A generator that can pause and can request records that are not in memory. A record is one stored version of a key.
 * The generator yields one of three values:
 *
 * - undefined, to pause.
 * - A list of revisions. The caller resumes the generator with their records, in the same order.
 * - A number of bytes that it is about to allocate. Above `SMALL_BYTES`, this is also a pause. A caller that serves a
 *   client resumes the generator once it has reserved that many bytes for the response.
 *
 * From the first yield on, the caller holds a pin, which prevents compactions from deleting the records that the
 * generator needs.
 */
export type Fetching<T> = Generator<FetchRequest, T, readonly Uint8Array[] | undefined>;
export type FetchRequest = readonly RevisionKey[] | number | undefined;

/** A revision with the size of its row, which is known if the revision comes from the key index. */
export type SizedRevision = RevisionKey & { readonly rowBytes?: number };

/** Access to the records that are in memory. */
export interface RecordCache {
  record(revision: RevisionKey): Uint8Array | undefined;
  /** Like `record`, but does not count as a use for eviction. Intended for large reads. */
  peek(revision: RevisionKey): Uint8Array | undefined;
  /** Counts a read's cache hits and misses. */
  countLookups(hits: number, misses: number): void;
  /** Decides whether to cache the records of a large read. `missing` has the revisions of its first fetch. */
  admitsLargeRead(missing: readonly RevisionKey[]): boolean;
  /** Caches a copy of a fetched record. */
  cacheFetched(revision: RevisionKey, record: Uint8Array): void;
}

/** The maximum number of records per fetch. */
const BATCH_RECORDS = 512;
/** The soft limit on the size of one fetch. The record that reaches this size is the last of its batch. */
export const BATCH_BYTES = 4 * 1024 * 1024;
/** A read of at least this many records is a large read. */
const LARGE_READ_RECORDS = 32;
/** A read of two or more records is also large if they total at least this size. */
const LARGE_READ_BYTES = 256 * 1024;
/** The number of batches between pauses, even if all their records are in memory. */
const BATCHES_PER_SLICE = 4;
/**
 * The soft limit on fetched bytes that one read adds to the cache. A repeated list request then finds at least its
 * first records in the cache, while a read of all keys does not evict the hot records.
 */
const MAX_CACHED_BYTES_PER_READ = 4 * 1024 * 1024;

/** The number of bytes that one read may still add to the cache. */
export interface CacheAllowance {
  bytes: number;
  /** Whether `admitsLargeRead` has been called for this read. */
  isAdmissionChecked: boolean;
}

export function newCacheAllowance(): CacheAllowance {
  return { bytes: MAX_CACHED_BYTES_PER_READ, isAdmissionChecked: false };
}

/**
 * Returns the records of revisions from the index. Large reads are done in batches, with pauses. All parts of one read
 * should share one `allowance`, which limits how much the read adds to the cache.
 */
export function* fetchRecords(
  cache: RecordCache,
  revisions: readonly RevisionKey[],
  allowance = newCacheAllowance(),
): Fetching<readonly Uint8Array[]> {
  if (revisions.length < LARGE_READ_RECORDS) return yield* fetchBatch(cache, revisions, allowance);
  const all: Uint8Array[] = [];
  for (const batch of fetchInBatches(cache, revisions, allowance)) all.push(...packIntoSlabs(yield* batch));
  return all;
}

/** Like `fetchRecords`, but yields one fetch per batch, in order, for callers that do not retain the records. */
export function* fetchInBatches(
  cache: RecordCache,
  revisions: readonly RevisionKey[],
  allowance = newCacheAllowance(),
): Generator<Fetching<readonly Uint8Array[]>> {
  for (let from = 0, count = 0; from < revisions.length; count++) {
    const to = batchEnd(revisions, from);
    const batch = fetchBatch(cache, revisions.slice(from, to), allowance);
    yield count > 0 && count % BATCHES_PER_SLICE === 0 ? afterPause(batch) : batch;
    from = to;
  }
}

function batchEnd(revisions: readonly SizedRevision[], from: number): number {
  const last = Math.min(revisions.length, from + BATCH_RECORDS);
  let to = from;
  for (let bytes = 0; to < last && bytes < BATCH_BYTES; to++) bytes += revisions[to]?.rowBytes ?? 0;
  return to;
}

function* afterPause<T>(work: Fetching<T>): Fetching<T> {
  yield;
  return yield* work;
}

function* fetchBatch(
  cache: RecordCache,
  revisions: readonly RevisionKey[],
  allowance: CacheAllowance,
): Fetching<readonly Uint8Array[]> {
  const isLarge = isLargeRead(revisions);
  const records = revisions.map((revision) => (isLarge ? cache.peek(revision) : cache.record(revision)));
  if (isComplete(records)) {
    cache.countLookups(records.length, 0);
    return records;
  }
  const missing = revisions.filter((_, i) => records[i] === undefined);
  cache.countLookups(revisions.length - missing.length, missing.length);
  const fetched = must(yield missing, "the requested records are returned");
  cacheFetchedRecords(cache, missing, fetched, allowance);
  let next = 0;
  return records.map((record) => record ?? must(fetched[next++], "the missing records were fetched"));
}

/** Checks whether a read is large by count or by size. Sizes are known only for revisions from the index. */
function isLargeRead(revisions: readonly SizedRevision[]): boolean {
  if (revisions.length < 2 || revisions.length >= LARGE_READ_RECORDS) return revisions.length >= LARGE_READ_RECORDS;
  return revisions.reduce((sum, { rowBytes = 0 }) => sum + rowBytes, 0) >= LARGE_READ_BYTES;
}

function cacheFetchedRecords(
  cache: RecordCache,
  revisions: readonly RevisionKey[],
  records: readonly Uint8Array[],
  allowance: CacheAllowance,
): void {
  if (!allowance.isAdmissionChecked && isLargeRead(revisions)) {
    allowance.isAdmissionChecked = true;
    if (!cache.admitsLargeRead(revisions)) allowance.bytes = 0;
  }
  for (let i = 0; i < revisions.length && allowance.bytes > 0; i++) {
    const record = must(records[i]);
    allowance.bytes -= record.length;
    cache.cacheFetched(must(revisions[i]), record);
  }
}

function isComplete(records: readonly (Uint8Array | undefined)[]): records is readonly Uint8Array[] {
  return !records.includes(undefined);
}

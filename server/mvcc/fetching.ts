import { must } from "../base/assert.ts";
import { packIntoSlabs } from "../base/slab.ts";
import type { RevisionKey } from "../backend/revision.ts";

/**
 * Work that may pause, and that reads records which memory may not hold. It yields undefined for a pause, or the revisions
 * that it needs; it goes on with their records, in that order. A number is a pause, too: whoever answers a client lets it go on when
 * there is room for so many bytes more. Who drives it holds a pin from the first yield on.
 */
export type Fetching<T> = Generator<FetchRequest, T, readonly Uint8Array[] | undefined>;
export type FetchRequest = readonly RevisionKey[] | number | undefined;

/** A revision from the key index also knows the size of its row. */
export type SizedRevision = RevisionKey & { readonly rowBytes?: number };

/** The records that memory holds. */
export interface RecordCache {
  record(revision: RevisionKey): Uint8Array | undefined;
  /** The same for one of many: it is not kept any longer for having been read. */
  peek(revision: RevisionKey): Uint8Array | undefined;
  /** Counts the records that a read found in memory, and those that it has to fetch. */
  countLookups(hits: number, misses: number): void;
  /** Whether to keep the records of a large read, of which this is the first that memory lacks. */
  admits(first: RevisionKey): boolean;
  /** Keeps a copy of a record that was fetched. */
  cacheFetched(revision: RevisionKey, record: Uint8Array): void;
}

/** Records that are fetched at a time. */
const BATCH_RECORDS = 512;
/** A batch also ends with the record that brings it to this size. */
export const BATCH_BYTES = 4 * 1024 * 1024;
/** From so many on, records that are fetched together make a large read, */
const LARGE_READ_RECORDS = 32;
/** and so do several with so many bytes. */
const LARGE_READ_BYTES = 256 * 1024;
/** Batches between two pauses where memory has them all. */
const BATCHES_PER_SLICE = 4;
/**
 * Bytes of fetched records that one read leaves in memory. A list that is asked for again and again is found there, at least
 * its beginning, and a read of everything does not throw out what is hot.
 */
const MAX_CACHED_BYTES_PER_READ = 4 * 1024 * 1024;

/** What one read may still leave in memory. */
export interface CacheAllowance {
  bytes: number;
  /** Whether the cache has been asked if it wants this read. */
  isAdmissionChecked: boolean;
}

export function newCacheAllowance(): CacheAllowance {
  return { bytes: MAX_CACHED_BYTES_PER_READ, isAdmissionChecked: false };
}

/** The records of revisions that the index has named; many are gathered in slices. A read in several parts has one allowance. */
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

/** The same for a reader who keeps no record: reads of some at a time, in their order. */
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

/** Versions from the index know the length of their records. */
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
    if (!cache.admits(must(revisions[0]))) allowance.bytes = 0;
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

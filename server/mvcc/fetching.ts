import { must } from "../base/assert.ts";
import { packed } from "../base/slab.ts";
import type { RevisionKey } from "../backend/revision.ts";

/**
 * Work that may pause, and that reads records which memory may not hold. It yields undefined for a pause, or the revisions
 * that it needs; it goes on with their records, in that order. A number is a pause, too: whoever answers a client lets it go on when
 * there is room for so many bytes more. Who drives it holds a pin from the first yield on.
 */
export type Fetching<T> = Generator<Needs, T, readonly Uint8Array[] | undefined>;
export type Needs = readonly RevisionKey[] | number | undefined;

/** A revision from the key index also knows the size of its row. */
export type SizedRevision = RevisionKey & { readonly rowBytes?: number };

/** The records that memory holds. */
export interface RecordCache {
  record(revision: RevisionKey): Uint8Array | undefined;
  /** The same for one of many: it is not kept any longer for having been read. */
  peek(revision: RevisionKey): Uint8Array | undefined;
  /** Counts the records that a read found in memory, and those that it has to fetch. */
  noteLookups(hits: number, misses: number): void;
  /** Whether to keep the records of a large read, of which this is the first that memory lacks. */
  admits(first: RevisionKey): boolean;
  /** Keeps a copy of a record that was fetched. */
  remember(revision: RevisionKey, record: Uint8Array): void;
}

/** Records that are fetched at a time. */
const BATCH = 512;
/** A batch also ends with the record that brings it to this size. */
export const BATCH_BYTES = 4 * 1024 * 1024;
/** From so many on, records that are fetched together make a large read, */
const MANY = 32;
/** and so do several with so many bytes. */
const MUCH_BYTES = 256 * 1024;
/** Batches between two pauses where memory has them all. */
const CACHED_BATCHES = 4;
/**
 * Bytes of fetched records that one read leaves in memory. A list that is asked for again and again is found there, at least
 * its beginning, and a read of everything does not throw out what is hot.
 */
const MAX_REMEMBERED_BYTES = 4 * 1024 * 1024;

/** What one read may still leave in memory. */
export interface MemoryAllowance {
  bytes: number;
  /** Whether the cache has been asked if it wants this read. */
  isJudged: boolean;
}

export function memoryAllowance(): MemoryAllowance {
  return { bytes: MAX_REMEMBERED_BYTES, isJudged: false };
}

/** The records of revisions that the index has named; many are gathered in slices. A read in several parts has one allowance. */
export function* recordsOf(
  cache: RecordCache,
  revisions: readonly RevisionKey[],
  allowance = memoryAllowance(),
): Fetching<readonly Uint8Array[]> {
  if (revisions.length < MANY) return yield* batchOf(cache, revisions, allowance);
  const all: Uint8Array[] = [];
  for (const batch of batchesOf(cache, revisions, allowance)) all.push(...packed(yield* batch));
  return all;
}

/** The same for a reader who keeps no record: reads of some at a time, in their order. */
export function* batchesOf(
  cache: RecordCache,
  revisions: readonly RevisionKey[],
  allowance = memoryAllowance(),
): Generator<Fetching<readonly Uint8Array[]>> {
  for (let from = 0, count = 0; from < revisions.length; count++) {
    const to = batchEnd(revisions, from);
    const batch = batchOf(cache, revisions.slice(from, to), allowance);
    yield count > 0 && count % CACHED_BATCHES === 0 ? afterPause(batch) : batch;
    from = to;
  }
}

function batchEnd(revisions: readonly SizedRevision[], from: number): number {
  const last = Math.min(revisions.length, from + BATCH);
  let to = from;
  for (let bytes = 0; to < last && bytes < BATCH_BYTES; to++) bytes += revisions[to]?.rowBytes ?? 0;
  return to;
}

function* afterPause<T>(work: Fetching<T>): Fetching<T> {
  yield;
  return yield* work;
}

function* batchOf(
  cache: RecordCache,
  revisions: readonly RevisionKey[],
  allowance: MemoryAllowance,
): Fetching<readonly Uint8Array[]> {
  const isLarge = isLargeRead(revisions);
  const records = revisions.map((revision) => (isLarge ? cache.peek(revision) : cache.record(revision)));
  if (isComplete(records)) {
    cache.noteLookups(records.length, 0);
    return records;
  }
  const missing = revisions.filter((_, at) => records[at] === undefined);
  cache.noteLookups(revisions.length - missing.length, missing.length);
  const fetched = must(yield missing, "the requested records are returned");
  remember(cache, missing, fetched, allowance);
  let next = 0;
  return records.map((record) => record ?? must(fetched[next++], "the missing records were fetched"));
}

/** Versions from the index know the length of their records. */
function isLargeRead(revisions: readonly SizedRevision[]): boolean {
  if (revisions.length < 2 || revisions.length >= MANY) return revisions.length >= MANY;
  return revisions.reduce((sum, { rowBytes = 0 }) => sum + rowBytes, 0) >= MUCH_BYTES;
}

function remember(
  cache: RecordCache,
  revisions: readonly RevisionKey[],
  records: readonly Uint8Array[],
  allowance: MemoryAllowance,
): void {
  if (!allowance.isJudged && isLargeRead(revisions)) {
    allowance.isJudged = true;
    if (!cache.admits(must(revisions[0]))) allowance.bytes = 0;
  }
  for (let at = 0; at < revisions.length && allowance.bytes > 0; at++) {
    const record = must(records[at]);
    allowance.bytes -= record.length;
    cache.remember(must(revisions[at]), record);
  }
}

function isComplete(records: readonly (Uint8Array | undefined)[]): records is readonly Uint8Array[] {
  return !records.includes(undefined);
}

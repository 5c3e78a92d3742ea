import { must } from "../base/assert.ts";
import { detached } from "../base/slab.ts";
import type { RevisionKey } from "../backend/revision.ts";

/**
 * Work that may pause, and that reads records which memory may not hold. It yields undefined for a pause, or the revisions
 * that it needs; it goes on with their records, in that order. A number is a pause, too: whoever answers a client lets it go on when
 * there is room for so many bytes more. Who drives it holds a pin from the first yield on.
 */
export type Fetching<T> = Generator<Needs, T, readonly Uint8Array[] | undefined>;
export type Needs = readonly RevisionKey[] | number | undefined;

/** Room for less is not asked for. */
export const LEAST_CLAIM_BYTES = 64 * 1024;

/** The records that memory holds. */
export interface RecordCache {
  record(revision: RevisionKey): Uint8Array | undefined;
  remember(revision: RevisionKey, record: Uint8Array): void;
}

/** Records that are fetched at a time. */
const BATCH = 512;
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
}

export function memoryAllowance(): MemoryAllowance {
  return { bytes: MAX_REMEMBERED_BYTES };
}

/** The records of revisions that the index has named; many are gathered in slices. A read in several parts has one allowance. */
export function* recordsOf(
  cache: RecordCache,
  revisions: readonly RevisionKey[],
  allowance = memoryAllowance(),
): Fetching<readonly Uint8Array[]> {
  if (revisions.length <= BATCH) {
    const records = yield* batchOf(cache, revisions, allowance);
    return records;
  }
  const all: Uint8Array[] = [];
  for (let from = 0; from < revisions.length; from += BATCH) {
    if (from > 0 && from % (CACHED_BATCHES * BATCH) === 0) yield;
    for (const record of yield* batchOf(cache, revisions.slice(from, from + BATCH), allowance)) all.push(record);
  }
  return all;
}

function* batchOf(
  cache: RecordCache,
  revisions: readonly RevisionKey[],
  allowance: MemoryAllowance,
): Fetching<readonly Uint8Array[]> {
  const records = revisions.map((revision) => cache.record(revision));
  if (isComplete(records)) return records;
  const missing = revisions.filter((_, at) => records[at] === undefined);
  const fetched = must(yield missing, "records that are asked for come");
  for (const [at, revision] of missing.entries()) {
    if (allowance.bytes <= 0) break;
    const record = must(fetched[at]);
    allowance.bytes -= record.length;
    // It may be a view on all that was fetched with it, and be the only one of these that memory lacks by now.
    cache.remember(revision, detached(record));
  }
  let next = 0;
  return records.map((record) => record ?? must(fetched[next++], "what is missing was fetched"));
}

function isComplete(records: readonly (Uint8Array | undefined)[]): records is readonly Uint8Array[] {
  return !records.includes(undefined);
}

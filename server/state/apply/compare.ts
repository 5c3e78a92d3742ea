import { must } from "../../lib/base/assert.ts";
import type { Pace } from "../../lib/base/pace.ts";
import {
  fetchInBatches,
  newCacheAllowance,
  type CacheAllowance,
  type Fetching,
  type RecordCache,
} from "../mvcc/fetching.ts";
import type { KeyHistory } from "../mvcc/key-history.ts";
import { keyRange, type KeyRange } from "../mvcc/key-range.ts";
import type { KeyVersion } from "../mvcc/key-version.ts";
import type { RangeView } from "../mvcc/range-plan.ts";
import { decodeRecord, recordValue } from "../mvcc/record-codec.ts";
import { compareHolds, type ComparedKey } from "../../lib/proto/compare-holds.ts";
import { Compare_CompareTarget as CompareTarget, type Compare } from "../../lib/proto/gen/rpc_pb.js";

/** The data that compares read, and the `Pace` that decides when they yield to the event loop. */
export interface CompareSource {
  readonly view: RangeView;
  readonly records: RecordCache;
  readonly pace: Pace;
}

/** The number of keys that are compared in one time slice. */
const SLICE_KEYS = 500;

/** Checks whether all compares hold. An empty list holds. */
export function* allComparesHold(source: CompareSource, compares: readonly Compare[]): Fetching<boolean> {
  for (const compare of compares) if (!(yield* holdsForAllKeys(source, compare))) return false;
  return true;
}

/**
 * Checks whether a compare holds for every key in its range. If the range has no keys, the compare is evaluated against
 * a missing key.
 */
function* holdsForAllKeys({ view, records, pace }: CompareSource, compare: Compare): Fetching<boolean> {
  const revision = view.currentRevision;
  const range = keyRange(compare.key, compare.rangeEnd);
  const cacheAllowance = newCacheAllowance();
  let isMissing = true;
  let remaining: KeyRange | undefined = range;
  while (remaining) {
    const found: KeyVersion[] = [];
    let visitedCount = 0;
    const visit = (history: KeyHistory): void => {
      visitedCount++;
      const version = history.at(revision);
      if (version && !version.isTombstone) found.push(version);
    };
    remaining = range.isSingle ? visitOne(view, range, visit) : view.index.scan(remaining, SLICE_KEYS, visit);
    if (found.length > 0) isMissing = false;
    const holds = needsRecords(compare)
      ? yield* holdsForRecords(records, compare, found, cacheAllowance)
      : found.every((version) => compareHolds(compare, comparedKey(version)));
    if (!holds) return false;
    if (pace.shouldYield(visitedCount)) yield;
  }
  return !isMissing || compareHolds(compare, undefined);
}

/** Holds one batch of records at a time, because a compare of a few bytes may cover more values than fit in memory. */
function* holdsForRecords(
  cache: RecordCache,
  compare: Compare,
  versions: readonly KeyVersion[],
  allowance: CacheAllowance,
): Fetching<boolean> {
  let next = 0;
  for (const batch of fetchInBatches(cache, versions, allowance))
    if (!(yield* batch).every((record) => compareHolds(compare, comparedKey(must(versions[next++]), record))))
      return false;
  return true;
}

function visitOne({ index }: RangeView, { from }: KeyRange, visit: (history: KeyHistory) => void): undefined {
  const history = index.get(from);
  if (history) visit(history);
}

/** Checks whether a compare needs the stored records. All targets other than value and lease are in the index. */
export function needsRecords({ target }: Compare): boolean {
  return target === CompareTarget.VALUE || target === CompareTarget.LEASE;
}

/**
 * Wraps a key's version, and its record if the compare needs that. Fields are decoded on demand, because a compare reads
 * only one field but may cover all keys.
 */
function comparedKey({ version, createRevision, main }: KeyVersion, record: Uint8Array = EMPTY): ComparedKey {
  return {
    version,
    createRevision,
    modRevision: main,
    lease: () => decodeRecord(record).lease,
    value: () => recordValue(record),
  };
}

const EMPTY = new Uint8Array();

import type { Pace } from "../base/pace.ts";
import { memoryAllowance, recordsOf, type Fetching, type RecordCache } from "../mvcc/fetching.ts";
import type { KeyHistory } from "../mvcc/key-history.ts";
import { keyRange, type KeyRange } from "../mvcc/key-range.ts";
import type { KeyVersion } from "../mvcc/key-version.ts";
import type { RangeView } from "../mvcc/range-plan.ts";
import { decodeRecord, recordValue } from "../mvcc/record-codec.ts";
import { compareHolds, type ComparedKey } from "../proto/compare-holds.ts";
import { Compare_CompareTarget as CompareTarget, type Compare } from "../proto/gen/rpc_pb.js";

/** What compares read, and how far they have come with their slice. */
export interface CompareSource {
  readonly view: RangeView;
  readonly records: RecordCache;
  readonly pace: Pace;
}

/** Keys that are compared between two pauses: their records may all have to be fetched. */
const SLICE_KEYS = 500;

/** Whether all compares hold; none at all do. */
export function* holds(source: CompareSource, compares: readonly Compare[]): Fetching<boolean> {
  for (const compare of compares) if (!(yield* holdsForAll(source, compare))) return false;
  return true;
}

/** Whether it holds for all keys that it names; where there are none, whether it holds for a missing one. */
function* holdsForAll({ view, records, pace }: CompareSource, compare: Compare): Fetching<boolean> {
  const revision = view.currentRevision;
  const range = keyRange(compare.key, compare.rangeEnd);
  const allowance = memoryAllowance();
  let isMissing = true;
  let rest: KeyRange | undefined = range;
  while (rest) {
    const found: KeyVersion[] = [];
    let looked = 0;
    const visit = (history: KeyHistory): void => {
      looked++;
      const version = history.at(revision);
      if (version && !version.isTombstone) found.push(version);
    };
    rest = range.isSingle ? visitOne(view, range, visit) : view.index.scan(rest, SLICE_KEYS, visit);
    if (found.length > 0) isMissing = false;
    if (needsRecords(compare)) {
      for (const record of yield* recordsOf(records, found, allowance))
        if (!compareHolds(compare, recorded(record))) return false;
    } else if (!found.every((version) => compareHolds(compare, indexed(version)))) return false;
    if (pace.isDue(looked)) yield;
  }
  return !isMissing || compareHolds(compare, undefined);
}

function visitOne({ index }: RangeView, { from }: KeyRange, visit: (history: KeyHistory) => void): undefined {
  const history = index.get(from);
  if (history) visit(history);
}

/** The others the index knows. */
export function needsRecords({ target }: Compare): boolean {
  return target === CompareTarget.VALUE || target === CompareTarget.LEASE;
}

/** Compares that need the record look at one field of it, and may look at those of all keys. */
function recorded(record: Uint8Array): ComparedKey {
  return {
    version: 0,
    createRevision: 0,
    modRevision: 0,
    lease: () => decodeRecord(record).lease,
    value: () => recordValue(record),
  };
}

function indexed({ version, createRevision, main }: KeyVersion): ComparedKey {
  return { version, createRevision, modRevision: main, lease: () => 0n, value: () => EMPTY };
}

const EMPTY = new Uint8Array();

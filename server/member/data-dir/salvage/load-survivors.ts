import type { RecoveredState } from "../../../state/apply/state-loader.ts";
import { StateMachine } from "../../../state/apply/state-machine.ts";
import {
  ALL_BUCKETS,
  bucketKey,
  bucketRange,
  KEY_PREFIX,
  META,
  type Bucket,
} from "../../../storage/backend/buckets.ts";
import { overlaps, type DamagedRows, type KeyBounds } from "../../../storage/backend/damaged-rows.ts";
import { forEachRow } from "../../../storage/backend/read-ahead.ts";
import { decodeRevision, encodeRevision, REVISION_BYTES, rowKey } from "../../../storage/backend/revision.ts";
import type { RowStore } from "../../../storage/backend/store.ts";
import { must } from "../../../lib/base/assert.ts";
import { compareBytes } from "../../../lib/base/bytes.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import { runToCompletion } from "../../../lib/base/slices.ts";
import { MACHINE_OPTIONS } from "../stopped-member/entry-applier.ts";
import { readIndexPage } from "../../../state/mvcc/index-page.ts";
import { discardUnfinishedRevision } from "../../../storage/backend/discard-unfinished-revision.ts";
import { pageRange, readSavedIndexHeader } from "../../../storage/backend/saved-index.ts";
import { LostRecordReader, type LostRecord } from "./lost-record.ts";
import { SalvageError } from "./salvage-error.ts";
import { survivingRows, type SalvageSource } from "./salvage-source.ts";
import type { Damage } from "../../../lib/ports/damage-error.ts";

/** Revisions of which an unknown number of records is lost, with unknown keys. */
export interface LostSpan {
  readonly from: Revision;
  readonly to: Revision;
}

/** The state that the readable rows of a store add up to, and what is missing from it. */
export interface Survivors {
  readonly machine: StateMachine;
  readonly state: RecoveredState;
  readonly lostRecords: readonly LostRecord[];
  /** The records in which a flipped bit has been corrected. */
  readonly corrected: readonly Damage[];
  readonly lostSpans: readonly LostSpan[];
  readonly hasLostLeases: boolean;
  /** A record with an unknown key may have replaced any value up to this revision. It is 0 if there is none. */
  readonly doubtfulRevision: Revision;
}

/** Loads the copied rows into a state machine. Throws a SalvageError if the lost rows rule out a salvage. */
export async function loadSurvivors(
  source: SalvageSource,
  copy: RowStore,
  lostRows: readonly DamagedRows[],
): Promise<Survivors> {
  for (const rows of lostRows) checkSalvageable(rows);
  await discardUnfinishedRevision(copy);
  const names = [META.finishedCompactRevision, META.consistentIndex];
  const [compactedRow, indexRow] = await copy.getMany(names.map((name) => bucketKey("meta", name)));
  const lostMeta = lostRows.find((rows) => touches(rows, "meta"));
  if (lostMeta && !indexRow) throw new SalvageError(`${describe(lostMeta)}, and held the store's position in the WAL`);
  const compactedRevision = (compactedRow && decodeRevision(compactedRow)?.main) ?? 0;
  const machine = new StateMachine(MACHINE_OPTIONS);
  const loader = machine.loader();
  const reader = new LostRecordReader(machine.mvcc.index, compactedRevision);
  const [lostRecords, corrected]: [LostRecord[], Damage[]] = [[], []];
  for await (const rows of survivingRows(source, copy, ALL_BUCKETS)) {
    for (const row of rows) {
      if (row.expectedCrc === undefined) loader.loadRow(row.key, row.value);
      else lostRecords.push(reader.read(row));
      if (row.damage && row.expectedCrc === undefined) corrected.push(row.damage);
    }
  }
  const state = runToCompletion(loader.finish());
  const lostRanges: KeyBounds[] = [];
  for (const rows of lostRows.filter((candidate) => touches(candidate, "key"))) {
    if (rows.doubtfulValue) lostRecords.push(reader.read({ key: rows.first, value: rows.doubtfulValue }));
    else lostRanges.push(rows);
  }
  const savedRevision = await nameFromSavedIndex(copy, lostRecords, lostRanges);
  countLostRevisions(machine, lostRecords);
  const lostSpans = lostRanges
    .map(({ first, last }) => ({ from: Math.max(revisionOf(first), savedRevision + 1), to: revisionOf(last) }))
    .filter(({ from, to }) => from <= to);
  const newestUnknown = [
    ...lostSpans.map(({ to }) => to),
    ...lostRecords.filter(({ key }) => key === undefined).map(({ main }) => main),
  ].reduce((a, b) => Math.max(a, b), 0);
  // A finished compaction has left at most one record of each key, so none of those can have replaced a readable one.
  const doubtfulRevision = newestUnknown > compactedRevision ? newestUnknown : 0;
  const hasLostLeases = lostRows.some((rows) => touches(rows, "lease"));
  return { machine, state, lostRecords, corrected, lostSpans, hasLostLeases, doubtfulRevision };
}

function checkSalvageable(rows: DamagedRows): void {
  if (touches(rows, "auth", "authUsers"))
    throw new SalvageError(`${describe(rows)}, and may have held users, roles or the switch for authentication`);
  if (touches(rows, "key") && rows.last[0] !== KEY_PREFIX)
    throw new SalvageError(`${describe(rows)}, and may have held a newer value of any key`);
}

/**
 * Takes the keys of lost records from the saved index, and adds the records that it lists within the lost ranges.
 * Returns the revision up to which it lists every record, or 0.
 */
async function nameFromSavedIndex(
  copy: RowStore,
  records: LostRecord[],
  ranges: readonly KeyBounds[],
): Promise<Revision> {
  const header = await readSavedIndexHeader(copy);
  if (!header || records.length + ranges.length === 0) return 0;
  const byRevision = new Map(records.map((record) => [revisionText(record), record]));
  const inRanges: (LostRecord & { readonly storeKey: Uint8Array })[] = [];
  let pages = 0;
  await forEachRow(copy, pageRange(header), ([, page]) => {
    pages++;
    for (const { key, versions } of readIndexPage(page)) {
      for (const version of versions) {
        const [record, storeKey] = [byRevision.get(revisionText(version)), rowKey(version)];
        if (record) record.key = key;
        else if (ranges.some((range) => overlaps(range, { first: storeKey, last: storeKey })))
          inRanges.push({ main: version.main, sub: version.sub, key, storeKey });
      }
    }
  });
  const rows = await copy.getMany(inRanges.map(({ storeKey }) => storeKey));
  for (const [index, record] of inRanges.entries()) if (!rows[index]) records.push(record);
  return pages === header.pages ? header.revision : 0;
}

/**
 * Raises the current revision to that of the newest lost record. The WAL's writes would otherwise get lower revisions
 * than they had, and a later comparison with such a revision would take the wrong branch.
 */
function countLostRevisions({ mvcc }: StateMachine, records: readonly LostRecord[]): void {
  mvcc.restore({
    lastRevision: records.reduce((newest, { main }) => Math.max(newest, main), mvcc.currentRevision),
    scheduledCompactRevision: mvcc.compactRevision,
    finishedCompactRevision: mvcc.cleanedRevision,
    unsavedRecords: mvcc.unsavedRecords,
    savedRevision: mvcc.savedRevision,
  });
}

/** Returns the main revision at a bound, which may be a shortened row key, or lie before the bucket. */
function revisionOf(bound: Uint8Array): Revision {
  if (bound[0] !== KEY_PREFIX) return 0;
  const row = encodeRevision(0, 0, false);
  row.set(bound.subarray(1, 1 + (REVISION_BYTES - 1) / 2));
  return must(decodeRevision(row)).main;
}

/** Checks whether bounds reach into some consecutive buckets. No row's key consists of its bucket's prefix alone. */
function touches({ first, last }: KeyBounds, from: Bucket, to: Bucket = from): boolean {
  return compareBytes(first, must(bucketRange(to).to)) < 0 && compareBytes(last, bucketRange(from).from) > 0;
}

function revisionText({ main, sub }: Pick<LostRecord, "main" | "sub">): string {
  return `${String(main)}_${String(sub)}`;
}

function describe({ damage: { file, reason } }: DamagedRows): string {
  return `${file} is damaged (${reason})`;
}

import { decodeRecord } from "../../../server/mvcc/record-codec.ts";
import type { AppendResult } from "../../types/jobs/job-result.ts";
import { JobError } from "../job/job-error.ts";
import { readCatalog, withoutUnreadableFiles, type Catalog } from "./catalog.ts";
import { restorableWindows } from "./coverage.ts";
import type { MemberHistory } from "./member-history.ts";
import { encodeRows, encodeSegment, SEGMENT_BYTES, type Mark, type SegmentRow } from "./segment-format.ts";
import { randomWriter, segmentKey, UNTIMED_FILE_CONTENT, untimedKey, type Timeline } from "./segment-name.ts";
import { putSegment, readSegment, type SegmentStore } from "./segment-store.ts";
import { retryWithoutUnreadable } from "./unreadable-files.ts";

/** The end of a timeline's newest window. */
interface ArchiveEnd {
  readonly revision: number;
  /** The last mark, with which the next segment begins. Empty if no archiver has stored one. */
  readonly marks: readonly Mark[];
  /** The time from which the archive does not know when writes were made. */
  readonly untimedFromMs: number;
}

/**
 * Continues a timeline's newest window with a stopped member's revisions up to `last`, which must be committed. An
 * archiver may write the same revisions at any time, and a repeated call continues where this one stopped.
 *
 * The rows get no marks, because a volume does not record when they were written.
 */
export async function appendHistory(
  segmentStore: SegmentStore,
  timeline: Timeline,
  history: MemberHistory,
  last: number,
): Promise<Omit<AppendResult, "log">> {
  const catalogs = [await readCatalog(segmentStore.store, timeline)];
  const end = await retryWithoutUnreadable(catalogs, async ([catalog]) => catalog && findEnd(segmentStore, catalog));
  if (!end) return { revision: 0, obstacle: "NoBackup" };
  if (end.revision >= last) return { revision: end.revision };
  if (history.applied.compactRevision > end.revision + 1) return { revision: end.revision, obstacle: "Compacted" };
  const { log, now, countBytes } = segmentStore.dependencies;
  log(`appending revisions ${String(end.revision + 1)} to ${String(last)}`);
  const untimed = { fromMs: end.untimedFromMs, toMs: now().getTime() };
  await putSegment(segmentStore, untimedKey(timeline, untimed, randomWriter()), UNTIMED_FILE_CONTENT);
  const { marks } = end;
  for await (const { rows, ...span } of splitIntoSegments(history, end.revision + 1, last)) {
    const leaseIds = new Set(rows.map(({ record }) => decodeRecord(record).lease));
    const leases = await history.leaseTtls([...leaseIds]);
    const { authRevision } = history.applied;
    const header = { clusterID: timeline.clusterId, ...span, marks, leases, authRevision };
    const key = segmentKey(timeline, { ...span, timeMs: marks[0]?.[0] ?? 0 }, randomWriter());
    const size = await putSegment(segmentStore, key, await encodeSegment(header, [encodeRows(rows)]));
    countBytes?.(size);
  }
  return { revision: last };
}

async function findEnd(segmentStore: SegmentStore, catalog: Catalog): Promise<ArchiveEnd | undefined> {
  const revision = restorableWindows(catalog).at(-1)?.last;
  if (revision === undefined) return undefined;
  const { segments, bases } = withoutUnreadableFiles(catalog);
  const candidates = segments.filter(({ last }) => last === revision).toSorted((a, b) => a.timeMs - b.timeMs);
  // A segment without rows may have the last mark, and only a read shows that the last rows are intact.
  let marks: readonly Mark[] = [];
  for (const segment of new Set([candidates.findLast(({ first, last }) => first <= last), candidates.at(-1)]))
    if (segment) marks = (await readSegment(segmentStore, segment)).header.marks.slice(-1);
  return { revision, marks, untimedFromMs: marks[0]?.[0] ?? Date.parse(bases.at(-1)?.startedAt ?? "") };
}

/** Groups the rows into segments of whole revisions. Throws at a missing row, which would shift all later ones. */
async function* splitIntoSegments(
  history: MemberHistory,
  from: number,
  to: number,
): AsyncGenerator<{ readonly first: number; readonly last: number; readonly rows: readonly SegmentRow[] }> {
  let [first, last, nextSub, bytes] = [from, from - 1, 0, 0];
  let rows: SegmentRow[] = [];
  for await (const row of history.rows(from, to)) {
    const startsRevision = row.main === last + 1 && row.sub === 0;
    if (!startsRevision && (row.main !== last || row.sub !== nextSub)) throw missingRowsError(last);
    if (startsRevision && bytes >= SEGMENT_BYTES) {
      yield { first, last, rows };
      [first, rows, bytes] = [row.main, [], 0];
    }
    rows.push(row);
    [last, nextSub, bytes] = [row.main, row.sub + 1, bytes + row.record.length];
  }
  if (last !== to) throw missingRowsError(last);
  yield { first, last, rows };
}

function missingRowsError(revision: number): JobError {
  return new JobError("VolumeUnreadable", `the volume lacks rows after revision ${String(revision)}`);
}

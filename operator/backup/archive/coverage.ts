import type { Manifest } from "../../types/backup/manifest.ts";
import { withoutUnreadableFiles, type Catalog } from "./catalog.ts";
import type { StoredSegment, TimeSpan } from "./segment-name.ts";

/**
 * The allowance for clock skew between a backup and the archiver. A revision that the archiver read this long after a
 * backup completed is at least the backup's revision.
 */
const CLOCK_MARGIN_MS = 2000;

/**
 * A range of a cluster's history (its timeline) in which every revision can be restored. It starts at a backup, and
 * extends through the segments (the archive's files of changes) that follow the backup without a gap.
 *
 * Restoring to a time relies on marks. A mark records the cluster's revision at a point in time, and is stored in a
 * segment.
 */
export interface RestorableWindow {
  readonly first: number;
  readonly last: number;
  /**
   * The time range that can be restored. It starts and ends at a mark. Undefined until a segment has a mark that was
   * recorded after the backup.
   */
  readonly times: TimeSpan | undefined;
  /**
   * The spans within `times` in which the times of writes are unknown, oldest first. A time inside such a span cannot
   * be restored. Each span starts and ends at a mark, and those two times can be restored.
   */
  readonly untimed: readonly TimeSpan[];
}

/** A range of revisions that no readable segment contains. */
export interface Gap {
  readonly first: number;
  readonly last: number;
}

/**
 * Returns the windows of a timeline, oldest first. They determine both the range that the status reports and the
 * targets that a rebuild accepts.
 */
export function restorableWindows(catalog: Catalog): readonly RestorableWindow[] {
  const { segments, bases, untimed } = withoutUnreadableFiles(catalog);
  const windows: RestorableWindow[] = [];
  for (const { revision: first, completedAt } of bases) {
    if (first <= (windows.at(-1)?.last ?? 0)) continue;
    const last = segmentChain(segments, first).at(-1)?.last ?? first;
    const times = markTimeRange(segments, { first, last }, Date.parse(completedAt) + CLOCK_MARGIN_MS);
    windows.push({ first, last, times, untimed: times ? clipAndMergeSpans(untimed, times) : [] });
  }
  return windows;
}

/**
 * Returns the newest backup from which the segments reach `revision`, or undefined if no window contains that revision.
 *
 * A backup that started after `timeMs` is used only if the window has no earlier backup. Changes to users do not
 * increase the revision, so such a backup may have users that differ from those at `timeMs`.
 */
export function findBaseBackup(catalog: Catalog, revision: number, timeMs = Infinity): Manifest | undefined {
  const window = restorableWindows(catalog).find(({ first, last }) => first <= revision && revision <= last);
  if (!window) return undefined;
  const bases = withoutUnreadableFiles(catalog).bases.filter(
    (base) => window.first <= base.revision && base.revision <= revision,
  );
  return bases.findLast(({ startedAt }) => Date.parse(startedAt) <= timeMs) ?? bases[0];
}

/**
 * Returns the segments that follow `revision` without a gap, up to `untilRevision`. If two archivers stored the same
 * revisions, the segment that comes first in the list is used.
 */
export function segmentChain(
  segments: readonly StoredSegment[],
  revision: number,
  untilRevision = Infinity,
): readonly StoredSegment[] {
  const chain: StoredSegment[] = [];
  let reachedRevision = revision;
  for (const segment of segments) {
    if (reachedRevision >= untilRevision || segment.first > reachedRevision + 1) break;
    if (segment.last <= reachedRevision) continue;
    chain.push(segment);
    reachedRevision = segment.last;
  }
  return chain;
}

/** Returns the highest revision of all segments, including unreadable ones, or 0 if there are no segments. */
export function lastArchivedRevision({ segments }: Pick<Catalog, "segments">): number {
  return segments.reduce((end, { last }) => Math.max(end, last), 0);
}

/** Returns the time of the latest mark of all segments, or 0 if there is no mark. */
export function lastMarkMs({ segments }: Pick<Catalog, "segments">): number {
  return segments.reduce((end, { timeMs }) => Math.max(end, timeMs), 0);
}

/** Returns the catalog of the timeline with the latest mark. */
export function latestCatalog(catalogs: readonly Catalog[]): Catalog | undefined {
  return catalogs.toSorted((a, b) => lastMarkMs(b) - lastMarkMs(a))[0];
}

/** Returns the newest gap between the first and the last revision of a timeline's segments. */
export function lastGap(catalog: Catalog): Gap | undefined {
  const [oldest] = catalog.segments;
  if (!oldest) return undefined;
  const end = lastArchivedRevision(catalog);
  const nonEmptySegments = withoutUnreadableFiles(catalog).segments.filter(({ first, last }) => first <= last);
  let [reachedRevision, gap]: [number, Gap | undefined] = [oldest.first - 1, undefined];
  for (const { first, last } of [...nonEmptySegments, { first: end + 1, last: end }]) {
    if (first > reachedRevision + 1) gap = { first: reachedRevision + 1, last: first - 1 };
    reachedRevision = Math.max(reachedRevision, last);
  }
  return gap;
}

/**
 * Returns the earliest and the latest time of the segments that end within the revision range. A segment's time is that
 * of its latest mark. Times before `notBeforeMs` are ignored.
 */
function markTimeRange(
  segments: readonly StoredSegment[],
  { first, last }: Gap,
  notBeforeMs: number,
): RestorableWindow["times"] {
  let [fromMs, toMs] = [Infinity, 0];
  for (const segment of segments) {
    if (segment.last < first || segment.last > last || !(segment.timeMs >= notBeforeMs)) continue;
    [fromMs, toMs] = [Math.min(fromMs, segment.timeMs), Math.max(toMs, segment.timeMs)];
  }
  return toMs === 0 ? undefined : { fromMs, toMs };
}

/** Clips the spans to `times`, and merges those that overlap. */
function clipAndMergeSpans(spans: readonly TimeSpan[], times: TimeSpan): readonly TimeSpan[] {
  const merged: TimeSpan[] = [];
  for (const span of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const [fromMs, toMs] = [Math.max(span.fromMs, times.fromMs), Math.min(span.toMs, times.toMs)];
    if (fromMs >= toMs) continue;
    const overlapping = fromMs < (merged.at(-1)?.toMs ?? 0) ? merged.pop() : undefined;
    merged.push({ fromMs: overlapping?.fromMs ?? fromMs, toMs: Math.max(overlapping?.toMs ?? 0, toMs) });
  }
  return merged;
}

import { must } from "../../../server/lib/base/assert.ts";
import type { ArchiveTarget } from "../../types/backup/archive-schema.ts";
import type { Manifest } from "../../types/backup/manifest.ts";
import { JobError } from "../job/job-error.ts";
import { withoutUnreadableFiles, type Catalog } from "./catalog.ts";
import { findBaseBackup, segmentChain, lastMarkMs, lastArchivedRevision, latestCatalog } from "./coverage.ts";
import { revisionNotCoveredError, timeNotCoveredError } from "./not-covered.ts";
import { isUntimed, type Mark } from "./segment-format.ts";
import type { StoredSegment } from "./segment-name.ts";
import { readSegment, type SegmentStore } from "./segment-store.ts";

/**
 * The maximum number of segments (archive files) after the target time that are searched for marks. A mark records the
 * cluster's revision at a point in time. One segment normally has the marks on both sides of the target time. More
 * segments are needed only if two archivers ran at once and one of their segments is lost.
 */
const MAX_LATER_SEGMENTS = 3;

/**
 * A revision to restore, with the catalog of its timeline. A timeline is one continuous revision history of a cluster.
 */
export interface RestorePoint {
  readonly catalog: Catalog;
  readonly revision: number;
  /** The time at which the archiver read this revision. Set only if the target is a time. */
  readonly markTimeMs?: number;
  /** The revision of the users and roles in the segment with that mark. Set only if the target is a time. */
  readonly authRevision?: number;
}

/**
 * Resolves a target time or revision to the revision to restore and the backup to start from. It never substitutes a
 * nearby point. If the target cannot be restored, it throws an error that names the nearest points that can be
 * restored.
 */
export async function resolveTarget(
  segmentStore: SegmentStore,
  catalogs: readonly Catalog[],
  target: ArchiveTarget,
): Promise<RestorePoint & { readonly base: Manifest }> {
  const { time, revision } = target;
  const timeMs = time === undefined ? undefined : Date.parse(time);
  const point =
    timeMs !== undefined
      ? await pointAtTime(segmentStore, catalogs, timeMs)
      : revision === undefined
        ? newestPoint(catalogs, target)
        : pointAtRevision(catalogs, revision);
  const base = findBaseBackup(point.catalog, point.revision, timeMs);
  if (base) return { ...point, base };
  if (timeMs === undefined) throw revisionNotCoveredError([point.catalog], point.revision);
  throw timeNotCoveredError(
    [point.catalog],
    `no backup and unbroken archive lead to ${new Date(timeMs).toISOString()}`,
    timeMs,
  );
}

/**
 * Returns the revision that the cluster had at `timeMs`, according to the last mark at or before that time. Throws a
 * JobError if the marks do not determine the revision.
 */
export async function pointAtTime(
  segmentStore: SegmentStore,
  catalogs: readonly Catalog[],
  timeMs: number,
): Promise<RestorePoint> {
  const timestamp = new Date(timeMs).toISOString();
  const catalog = catalogAt(catalogs, timeMs);
  if (!catalog) throw timeNotCoveredError(catalogs, `${timestamp} is after the end of the archive`, timeMs);
  const { segments } = withoutUnreadableFiles(catalog);
  const byTime = segments.toSorted((a, b) => a.timeMs - b.timeMs);
  const precedingSegments = byTime.filter((candidate) => candidate.timeMs < timeMs).slice(-1);
  let marks: readonly Mark[] = [];
  let [markBefore, markAfter]: readonly (Mark | undefined)[] = [];
  for (const segment of [
    ...precedingSegments,
    ...byTime.filter((candidate) => candidate.timeMs >= timeMs).slice(0, MAX_LATER_SEGMENTS),
  ]) {
    const { header } = await readSegment(segmentStore, segment);
    marks = [...marks, ...header.marks].toSorted((a, b) => a[0] - b[0]);
    [markBefore, markAfter] = [marks.findLast(([ms]) => ms <= timeMs), marks.find(([ms]) => ms >= timeMs)];
    if (
      markBefore &&
      markAfter &&
      !isUntimed(markBefore, markAfter) &&
      hasAllRevisionsBetween(segments, markBefore, markAfter)
    )
      return { catalog, revision: markBefore[1], markTimeMs: markBefore[0], authRevision: header.authRevision };
  }
  const reason =
    markBefore && markAfter && !hasAllRevisionsBetween(segments, markBefore, markAfter)
      ? `the archive lacks the writes around ${timestamp}`
      : `the archive has no record of which writes were made before ${timestamp}`;
  const nearbyMarks = [markBefore, markAfter].flatMap((mark) => (mark ? [[catalog, mark] as const] : []));
  throw timeNotCoveredError(catalogs, reason, timeMs, nearbyMarks);
}

/**
 * Checks that the segments contain every revision between two marks. If a segment is lost, its marks are lost too, so
 * two marks that seem consecutive may have had other marks between them.
 */
function hasAllRevisionsBetween(
  segments: readonly StoredSegment[],
  [, fromRevision]: Mark,
  [, toRevision]: Mark,
): boolean {
  return (segmentChain(segments, fromRevision, toRevision).at(-1)?.last ?? fromRevision) >= toRevision;
}

/**
 * Returns the catalog of the timeline that was being archived at `timeMs`. If there was none, returns that of the
 * timeline that started next, or undefined if all timelines end before that time. Among several candidates, the one
 * with the earliest segment at or after `timeMs` is chosen.
 */
function catalogAt(catalogs: readonly Catalog[], timeMs: number): Catalog | undefined {
  const unfinishedCatalogs = catalogs.filter((catalog) => lastMarkMs(catalog) >= timeMs);
  const activeCatalogs = unfinishedCatalogs.filter(({ segments }) =>
    segments.some((segment) => segment.timeMs > 0 && segment.timeMs <= timeMs),
  );
  requireOneCluster(activeCatalogs, `were running at ${new Date(timeMs).toISOString()}`, "set fromArchive.clusterUID");
  const nextSegmentTimeMs = ({ segments }: Catalog): number =>
    segments.reduce((next, segment) => (segment.timeMs >= timeMs ? Math.min(next, segment.timeMs) : next), Infinity);
  return (activeCatalogs.length > 0 ? activeCatalogs : unfinishedCatalogs).toSorted(
    (a, b) => nextSegmentTimeMs(a) - nextSegmentTimeMs(b),
  )[0];
}

function newestRevision(catalog: Catalog): number {
  return Math.max(lastArchivedRevision(catalog), catalog.bases.at(-1)?.revision ?? 0);
}

/**
 * Throws if the catalogs belong to more than one EtcdCluster. That can happen because a lost cluster may have been
 * re-created empty, and two Kubernetes clusters may share a store.
 */
function requireOneCluster(catalogs: readonly Catalog[], situation: string, advice: string): void {
  if (new Set(catalogs.map(({ timeline }) => timeline.clusterUid)).size <= 1) return;
  const descriptions = catalogs.map(
    (catalog) => `UID ${catalog.timeline.clusterUid} until ${new Date(lastMarkMs(catalog)).toISOString()}`,
  );
  throw new JobError(
    "TargetNotCovered",
    `several EtcdClusters of this name ${situation} (${descriptions.join(", ")}): ${advice}`,
  );
}

/** Returns the end of the archive. Throws if the store has held a later revision, whose files must then be missing. */
function newestPoint(
  catalogs: readonly Catalog[],
  { stored = [], clusterID, clusterUID }: ArchiveTarget,
): RestorePoint {
  requireOneCluster(catalogs, "have an archive", "name a time, or set fromArchive.clusterUID");
  const catalog = must(latestCatalog(catalogs), "a cluster without an archive is rejected earlier");
  const [revision, { clusterId }] = [newestRevision(catalog), catalog.timeline];
  const isChosen = (clusterID ?? clusterUID) !== undefined;
  const isArchived = (id: string): boolean => catalogs.some(({ timeline }) => timeline.clusterId === id);
  const missing = stored.find((other) =>
    other.clusterID === clusterId
      ? other.revision > revision
      : other.isCurrent && !isChosen && !isArchived(other.clusterID),
  );
  if (!missing) return { catalog, revision };
  throw new JobError(
    "TargetNotCovered",
    `the archive ends at revision ${String(revision)} of cluster ID ${clusterId}, but ${missing.source} has recorded ` +
      `revision ${String(missing.revision)} of cluster ID ${missing.clusterID}, so the store lacks its newest files: ` +
      `bring them back, or restore revision ${String(revision)} and lose the later writes`,
  );
}

/**
 * Finds the timeline whose range includes a revision, and throws unless there is exactly one. A timeline matches even
 * if it has a gap at that revision, because another cluster's data could otherwise be selected. A timeline without a
 * backup is ignored unless it is the latest.
 */
function pointAtRevision(catalogs: readonly Catalog[], revision: number): RestorePoint {
  const latest = latestCatalog(catalogs);
  const [catalog, ...others] = catalogs.filter((timelineCatalog) => {
    if (timelineCatalog !== latest && timelineCatalog.bases.length + timelineCatalog.skipped.length === 0) return false;
    const oldestRevision = Math.min(
      (timelineCatalog.segments[0]?.first ?? Infinity) - 1,
      timelineCatalog.bases[0]?.revision ?? Infinity,
    );
    return oldestRevision <= revision && revision <= newestRevision(timelineCatalog);
  });
  if (!catalog) throw revisionNotCoveredError(catalogs, revision);
  if (others.length === 0) return { catalog, revision };
  const ids = [catalog, ...others].map(({ timeline }) => `${timeline.clusterId} (UID ${timeline.clusterUid})`);
  const advice = `set fromArchive.clusterID to one of ${ids.join(", ")}, or name a time`;
  throw new JobError("TargetNotCovered", `several clusters of this name had revision ${String(revision)}: ${advice}`);
}

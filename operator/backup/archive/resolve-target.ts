import { must } from "../../../server/base/assert.ts";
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
 * How many segments after a time are searched for marks. One segment normally has the marks on both sides of the time.
 * More are needed only if archivers overlapped and one of their segments is lost.
 */
const MAX_LATER_SEGMENTS = 3;

/** A revision of one timeline. */
export interface RestorePoint {
  readonly catalog: Catalog;
  readonly revision: number;
  /** The time at which the archiver read this revision. Set only if the target is a time. */
  readonly markTimeMs?: number;
  /** The revision of the users and roles in the segment with that mark. Set only if the target is a time. */
  readonly authRevision?: number;
}

/**
 * Resolves a target to a revision and the backup to start from. It never rounds. If the target cannot be restored, it
 * throws an error that names the nearest points that can.
 */
export async function resolveTarget(
  segmentStore: SegmentStore,
  catalogs: readonly Catalog[],
  { time, revision }: Pick<ArchiveTarget, "time" | "revision">,
): Promise<RestorePoint & { readonly base: Manifest }> {
  const timeMs = time === undefined ? undefined : Date.parse(time);
  const point =
    timeMs !== undefined
      ? await pointAtTime(segmentStore, catalogs, timeMs)
      : revision === undefined
        ? newestPoint(catalogs)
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

/** Returns the revision that the cluster had at a time, which is that of the last mark at or before it. */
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
 * Checks that no revision between two marks is missing. The marks of a lost segment are lost too, so two marks are
 * adjacent only if all revisions between them are present.
 */
function hasAllRevisionsBetween(
  segments: readonly StoredSegment[],
  [, fromRevision]: Mark,
  [, toRevision]: Mark,
): boolean {
  return (segmentChain(segments, fromRevision, toRevision).at(-1)?.last ?? fromRevision) >= toRevision;
}

/** Returns the catalog of the timeline that has the first segment after a time. */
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

function newestPoint(catalogs: readonly Catalog[]): RestorePoint {
  requireOneCluster(catalogs, "have an archive", "name a time, or set fromArchive.clusterUID");
  const catalog = must(latestCatalog(catalogs), "a cluster without an archive is rejected earlier");
  return { catalog, revision: newestRevision(catalog) };
}

/**
 * Finds the timeline that contains a revision. A timeline matches even if it has a gap at the revision, because the gap
 * would otherwise select another cluster's data. A timeline that has ended and has no backup is ignored.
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

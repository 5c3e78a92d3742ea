import { must } from "../../../server/base/assert.ts";
import type { ArchiveTarget } from "../../types/backup/archive-schema.ts";
import type { Manifest } from "../../types/backup/manifest.ts";
import { JobError } from "../job/job-error.ts";
import { withoutUnreadableFiles, type Catalog } from "./catalog.ts";
import { findBaseBackup, segmentChain, lastMarkMs, lastArchivedRevision, latestCatalog } from "./coverage.ts";
import { revisionNotCovered, timeNotCovered } from "./not-covered.ts";
import { isUntimed, type Mark } from "./segment-format.ts";
import type { StoredSegment } from "./segment-name.ts";
import { readSegment, type SegmentStore } from "./segment-store.ts";

/**
 * How many segments after a time are searched for marks. One segment normally has the marks on both sides of the time.
 * More are needed only if archivers overlapped and one of their segments is lost.
 */
const MAX_LATER_SEGMENTS = 3;

/** A revision of one timeline. */
export interface Point {
  readonly catalog: Catalog;
  readonly revision: number;
  /** The time at which the archiver read this revision. Set only if the target is a time. */
  readonly markedMs?: number;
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
): Promise<Point & { readonly base: Manifest }> {
  const timeMs = time === undefined ? undefined : Date.parse(time);
  const point =
    timeMs !== undefined
      ? await pointAtTime(segmentStore, catalogs, timeMs)
      : revision === undefined
        ? newestPoint(catalogs)
        : pointAtRevision(catalogs, revision);
  const base = findBaseBackup(point.catalog, point.revision, timeMs);
  if (base) return { ...point, base };
  if (timeMs === undefined) throw revisionNotCovered([point.catalog], point.revision);
  throw timeNotCovered(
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
): Promise<Point> {
  const timestamp = new Date(timeMs).toISOString();
  const catalog = catalogAt(catalogs, timeMs);
  if (!catalog) throw timeNotCovered(catalogs, `${timestamp} is after the end of the archive`, timeMs);
  const { segments } = withoutUnreadableFiles(catalog);
  const byTime = segments.toSorted((a, b) => a.timeMs - b.timeMs);
  const earlier = byTime.filter((candidate) => candidate.timeMs < timeMs).slice(-1);
  let marks: readonly Mark[] = [];
  let [before, after]: readonly (Mark | undefined)[] = [];
  for (const segment of [
    ...earlier,
    ...byTime.filter((candidate) => candidate.timeMs >= timeMs).slice(0, MAX_LATER_SEGMENTS),
  ]) {
    const { header } = await readSegment(segmentStore, segment);
    marks = [...marks, ...header.marks].toSorted((a, b) => a[0] - b[0]);
    [before, after] = [marks.findLast(([ms]) => ms <= timeMs), marks.find(([ms]) => ms >= timeMs)];
    if (before && after && !isUntimed(before, after) && areAdjacent(segments, before, after))
      return { catalog, revision: before[1], markedMs: before[0], authRevision: header.authRevision };
  }
  const reason =
    before && after && !areAdjacent(segments, before, after)
      ? `the archive lacks the writes around ${timestamp}`
      : `the archive has no record of which writes were made before ${timestamp}`;
  const nearbyMarks = [before, after].flatMap((mark) => (mark ? [[catalog, mark] as const] : []));
  throw timeNotCovered(catalogs, reason, timeMs, nearbyMarks);
}

/**
 * Checks that no revision between two marks is missing. The marks of a lost segment are lost too, so two marks are
 * adjacent only if all revisions between them are present.
 */
function areAdjacent(segments: readonly StoredSegment[], [, fromRevision]: Mark, [, toRevision]: Mark): boolean {
  return (segmentChain(segments, fromRevision, toRevision).at(-1)?.last ?? fromRevision) >= toRevision;
}

/** Returns the catalog of the timeline that has the first segment after a time. */
function catalogAt(catalogs: readonly Catalog[], timeMs: number): Catalog | undefined {
  const later = catalogs.filter((catalog) => lastMarkMs(catalog) >= timeMs);
  const running = later.filter(({ segments }) =>
    segments.some((segment) => segment.timeMs > 0 && segment.timeMs <= timeMs),
  );
  requireOneCluster(running, `were running at ${new Date(timeMs).toISOString()}`, "set fromArchive.clusterUID");
  const nextMs = ({ segments }: Catalog): number =>
    segments.reduce((next, segment) => (segment.timeMs >= timeMs ? Math.min(next, segment.timeMs) : next), Infinity);
  return (running.length > 0 ? running : later).toSorted((a, b) => nextMs(a) - nextMs(b))[0];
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

function newestPoint(catalogs: readonly Catalog[]): Point {
  requireOneCluster(catalogs, "have an archive", "name a time, or set fromArchive.clusterUID");
  const catalog = must(latestCatalog(catalogs), "a cluster without an archive is rejected earlier");
  return { catalog, revision: newestRevision(catalog) };
}

/**
 * Finds the timeline that contains a revision. A timeline matches even if it has a gap at the revision, because the gap
 * would otherwise select another cluster's data. A timeline that has ended and has no backup is ignored.
 */
function pointAtRevision(catalogs: readonly Catalog[], revision: number): Point {
  const latest = latestCatalog(catalogs);
  const [catalog, ...others] = catalogs.filter((timelineCatalog) => {
    if (timelineCatalog !== latest && timelineCatalog.bases.length + timelineCatalog.skipped.length === 0) return false;
    const oldest = Math.min(
      (timelineCatalog.segments[0]?.first ?? Infinity) - 1,
      timelineCatalog.bases[0]?.revision ?? Infinity,
    );
    return oldest <= revision && revision <= newestRevision(timelineCatalog);
  });
  if (!catalog) throw revisionNotCovered(catalogs, revision);
  if (others.length === 0) return { catalog, revision };
  const ids = [catalog, ...others].map(({ timeline }) => `${timeline.clusterId} (UID ${timeline.clusterUid})`);
  const advice = `set fromArchive.clusterID to one of ${ids.join(", ")}, or name a time`;
  throw new JobError("TargetNotCovered", `several clusters of this name had revision ${String(revision)}: ${advice}`);
}

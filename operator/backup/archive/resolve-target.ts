import { must } from "../../../server/base/assert.ts";
import type { ArchiveTarget } from "../../types/archive-schema.ts";
import type { Manifest } from "../../types/manifest.ts";
import { JobError } from "../job-error.ts";
import { readablePart, type Catalog } from "./catalog.ts";
import { baseFor, chainFrom, lastMarkMs, lastRevision, latestOf } from "./coverage.ts";
import { revisionNotCovered, timeNotCovered } from "./not-covered.ts";
import { isUntimed, type Mark } from "./segment-format.ts";
import type { StoredSegment } from "./segment-name.ts";
import { readSegment, type SegmentStore } from "./segment-store.ts";

/** One segment has the marks on both sides of a time, unless archivers overlapped and one of their segments is lost. */
const LATER_SEGMENTS_MAX = 3;

/** A revision of one timeline. */
export interface Point {
  readonly catalog: Catalog;
  readonly revision: number;
  /** For a target that is a time: when the archiver read this revision. */
  readonly markedMs?: number;
  /** For a target that is a time: the revision of the users and roles in the segment with that mark. */
  readonly authRevision?: number;
}

/** Finds the revision that a target means, and the backup to start from. It never rounds: it refuses, and names the nearest points. */
export async function resolveTarget(
  from: SegmentStore,
  catalogs: readonly Catalog[],
  { time, revision }: Pick<ArchiveTarget, "time" | "revision">,
): Promise<Point & { readonly base: Manifest }> {
  const timeMs = time === undefined ? undefined : Date.parse(time);
  const point =
    timeMs !== undefined
      ? await pointAt(from, catalogs, timeMs)
      : revision === undefined
        ? newestPoint(catalogs)
        : pointOf(catalogs, revision);
  const base = baseFor(point.catalog, point.revision, timeMs);
  if (base) return { ...point, base };
  if (timeMs === undefined) throw revisionNotCovered([point.catalog], point.revision);
  throw timeNotCovered(
    [point.catalog],
    `no backup and unbroken archive lead to ${new Date(timeMs).toISOString()}`,
    timeMs,
  );
}

/** The revision that the cluster had at a time: that of the last mark up to it. */
export async function pointAt(from: SegmentStore, catalogs: readonly Catalog[], timeMs: number): Promise<Point> {
  const when = new Date(timeMs).toISOString();
  const catalog = catalogAt(catalogs, timeMs);
  if (!catalog) throw timeNotCovered(catalogs, `${when} is after the end of the archive`, timeMs);
  const { segments } = readablePart(catalog);
  const byTime = segments.toSorted((a, b) => a.timeMs - b.timeMs);
  const earlier = byTime.filter((each) => each.timeMs < timeMs).slice(-1);
  let marks: readonly Mark[] = [];
  let [before, after]: readonly (Mark | undefined)[] = [];
  for (const segment of [...earlier, ...byTime.filter((each) => each.timeMs >= timeMs).slice(0, LATER_SEGMENTS_MAX)]) {
    const { header } = await readSegment(from, segment);
    marks = [...marks, ...header.marks].toSorted((a, b) => a[0] - b[0]);
    [before, after] = [marks.findLast(([ms]) => ms <= timeMs), marks.find(([ms]) => ms >= timeMs)];
    if (before && after && !isUntimed(before, after) && adjoin(segments, before, after))
      return { catalog, revision: before[1], markedMs: before[0], authRevision: header.authRevision };
  }
  const why =
    before && after && !adjoin(segments, before, after)
      ? `the archive lacks the writes around ${when}`
      : `the archive has no record of which writes were made before ${when}`;
  const known = [before, after].flatMap((mark) => (mark ? [[catalog, mark] as const] : []));
  throw timeNotCovered(catalogs, why, timeMs, known);
}

/** A lost segment takes its marks with it, so two marks are neighbors only if the revisions between them are there. */
function adjoin(segments: readonly StoredSegment[], [, from]: Mark, [, to]: Mark): boolean {
  return (chainFrom(segments, from, to).at(-1)?.last ?? from) >= to;
}

/** The timeline that has the first segment after a time. */
function catalogAt(catalogs: readonly Catalog[], timeMs: number): Catalog | undefined {
  const later = catalogs.filter((catalog) => lastMarkMs(catalog) >= timeMs);
  const running = later.filter(({ segments }) => segments.some((each) => each.timeMs > 0 && each.timeMs <= timeMs));
  requireOneCluster(running, `were running at ${new Date(timeMs).toISOString()}`, "set fromArchive.clusterUID");
  const nextMs = ({ segments }: Catalog): number =>
    segments.reduce((next, each) => (each.timeMs >= timeMs ? Math.min(next, each.timeMs) : next), Infinity);
  return (running.length > 0 ? running : later).toSorted((a, b) => nextMs(a) - nextMs(b))[0];
}

function newestRevision(catalog: Catalog): number {
  return Math.max(lastRevision(catalog), catalog.bases.at(-1)?.revision ?? 0);
}

/** A lost cluster may have been created again, empty, and two Kubernetes clusters may share a store. */
function requireOneCluster(catalogs: readonly Catalog[], what: string, advice: string): void {
  if (new Set(catalogs.map(({ timeline }) => timeline.clusterUid)).size <= 1) return;
  const ends = catalogs.map(
    (each) => `UID ${each.timeline.clusterUid} until ${new Date(lastMarkMs(each)).toISOString()}`,
  );
  throw new JobError("TargetNotCovered", `several EtcdClusters of this name ${what} (${ends.join(", ")}): ${advice}`);
}

function newestPoint(catalogs: readonly Catalog[]): Point {
  requireOneCluster(catalogs, "have an archive", "name a time, or set fromArchive.clusterUID");
  const catalog = must(latestOf(catalogs), "a cluster without an archive is refused earlier");
  return { catalog, revision: newestRevision(catalog) };
}

/**
 * A timeline counts even if it has a gap at the revision, because the gap would otherwise select another cluster's data.
 * An ended timeline without any backup does not count.
 */
function pointOf(catalogs: readonly Catalog[], revision: number): Point {
  const latest = latestOf(catalogs);
  const [catalog, ...others] = catalogs.filter((each) => {
    if (each !== latest && each.bases.length + each.skipped.length === 0) return false;
    const oldest = Math.min((each.segments[0]?.first ?? Infinity) - 1, each.bases[0]?.revision ?? Infinity);
    return oldest <= revision && revision <= newestRevision(each);
  });
  if (!catalog) throw revisionNotCovered(catalogs, revision);
  if (others.length === 0) return { catalog, revision };
  const ids = [catalog, ...others].map(({ timeline }) => `${timeline.clusterId} (UID ${timeline.clusterUid})`);
  const advice = `set fromArchive.clusterID to one of ${ids.join(", ")}, or name a time`;
  throw new JobError("TargetNotCovered", `several clusters of this name had revision ${String(revision)}: ${advice}`);
}

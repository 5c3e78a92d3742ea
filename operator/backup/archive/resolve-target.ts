import type { ArchiveTarget } from "../../types/archive-schema.ts";
import type { Manifest } from "../../types/manifest.ts";
import { JobError } from "../job-error.ts";
import type { Catalog } from "./catalog.ts";
import { baseFor, windowsOf } from "./coverage.ts";
import type { Mark } from "./segment-format.ts";
import type { StoredSegment } from "./segment-name.ts";
import { readSegment, type SegmentStore } from "./segment-store.ts";

/** Marks come every second. If two are further apart than this, it is unknown when the writes between them were made. */
const MARK_DISTANCE_MAX_MS = 10_000;

/** A revision of one timeline. */
export interface Point {
  readonly catalog: Catalog;
  readonly revision: number;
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
  const base = baseFor(point.catalog, point.revision);
  if (base) return { ...point, base };
  const what = `no backup and unbroken archive lead to revision ${String(point.revision)}`;
  throw notCovered(what, nearest([point.catalog], 1, point.revision));
}

/** The revision that the cluster had at a time: that of the last mark up to it. */
export async function pointAt(from: SegmentStore, catalogs: readonly Catalog[], timeMs: number): Promise<Point> {
  const when = new Date(timeMs).toISOString();
  const running = catalogs.filter(
    ({ segments }) =>
      segments.some((each) => each.timeMs >= timeMs) &&
      segments.some((each) => each.timeMs > 0 && each.timeMs <= timeMs),
  );
  requireOneCluster(running, `were running at ${when}`, "set fromArchive.clusterUID");
  const [next] = (running.length > 0 ? running : catalogs)
    .flatMap((catalog) => catalog.segments.map((segment) => ({ catalog, segment })))
    .filter(({ segment }) => segment.timeMs >= timeMs)
    .toSorted((a, b) => a.segment.timeMs - b.segment.timeMs);
  if (!next) throw notCovered(`${when} is after the end of the archive`, nearest(catalogs, 0, timeMs));
  const { catalog, segment } = next;
  const earlier = catalog.segments.filter((each) => each.timeMs < timeMs).toSorted((a, b) => b.timeMs - a.timeMs);
  const marks = await marksOf(from, catalog, [...earlier.slice(0, 1), segment]);
  const [before, after] = [marks.findLast(([ms]) => ms <= timeMs), marks.find(([ms]) => ms >= timeMs)];
  if (!before || !after) throw notCovered(`the archiver was not running at ${when}`, nearest(catalogs, 0, timeMs));
  if (before[1] === after[1] || after[0] - before[0] <= MARK_DISTANCE_MAX_MS) return { catalog, revision: before[1] };
  const [below, above] = nearest([catalog], 0, timeMs);
  const around = [baseFor(catalog, before[1]) ? before : below, baseFor(catalog, after[1]) ? after : above];
  throw notCovered(`the archiver did not see which writes were made before ${when}`, around);
}

/** The error for a segment that cannot be read, with the points around it that can still be restored. */
export function damagedSegment(catalog: Catalog, segment: StoredSegment, why: JobError): JobError {
  const others = { ...catalog, segments: catalog.segments.filter(({ key }) => key !== segment.key) };
  const points = pointsText(nearest([others], 1, segment.first));
  return new JobError("Damaged", `the segment ${segment.key} is corrupt, because ${why.message}; ${points}`, {
    cause: why,
  });
}

async function marksOf(
  from: SegmentStore,
  catalog: Catalog,
  segments: readonly StoredSegment[],
): Promise<readonly Mark[]> {
  const marks: Mark[] = [];
  for (const segment of segments) {
    const { header } = await readSegment(from, segment).catch((error: unknown) => {
      throw error instanceof JobError && error.code === "Damaged" ? damagedSegment(catalog, segment, error) : error;
    });
    for (const mark of header.marks) marks.push(mark);
  }
  return marks.toSorted((a, b) => a[0] - b[0]);
}

function endOf({ segments }: Catalog, field: "timeMs" | "last"): number {
  return segments.reduce((end, segment) => Math.max(end, segment[field]), 0);
}

/** A lost cluster may have been created again, empty, and two Kubernetes clusters may share a store. */
function requireOneCluster(catalogs: readonly Catalog[], what: string, advice: string): void {
  if (new Set(catalogs.map(({ timeline }) => timeline.clusterUid)).size <= 1) return;
  const ends = catalogs.map(
    (each) => `UID ${each.timeline.clusterUid} until ${new Date(endOf(each, "timeMs")).toISOString()}`,
  );
  throw new JobError("TargetNotCovered", `several EtcdClusters of this name ${what} (${ends.join(", ")}): ${advice}`);
}

function newestPoint(catalogs: readonly Catalog[]): Point {
  requireOneCluster(catalogs, "have an archive", "name a time, or set fromArchive.clusterUID");
  const catalog = catalogs.reduce((a, b) => (endOf(b, "timeMs") > endOf(a, "timeMs") ? b : a));
  return { catalog, revision: Math.max(endOf(catalog, "last"), catalog.bases.at(-1)?.revision ?? 0) };
}

function pointOf(catalogs: readonly Catalog[], revision: number): Point {
  const [catalog, ...others] = catalogs.filter((each) => baseFor(each, revision));
  if (!catalog)
    throw notCovered(
      `no backup and unbroken archive lead to revision ${String(revision)}`,
      nearest(catalogs, 1, revision),
    );
  if (others.length === 0) return { catalog, revision };
  const ids = [catalog, ...others].map(({ timeline }) => `${timeline.clusterId} (UID ${timeline.clusterUid})`);
  const advice = `set fromArchive.clusterID to one of ${ids.join(", ")}, or name a time`;
  throw new JobError("TargetNotCovered", `several clusters of this name had revision ${String(revision)}: ${advice}`);
}

/** The ends of windows just below and just above a value, which is a time (0) or a revision (1). */
function nearest(catalogs: readonly Catalog[], by: 0 | 1, value: number): readonly (Mark | undefined)[] {
  const ends = catalogs
    .flatMap(windowsOf)
    .flatMap(({ from, to }) => [from, to])
    .toSorted((a, b) => a[by] - b[by]);
  return [ends.findLast((mark) => mark[by] < value), ends.find((mark) => mark[by] >= value)];
}

function notCovered(why: string, points: readonly (Mark | undefined)[]): JobError {
  return new JobError("TargetNotCovered", `${why}; ${pointsText(points)}`);
}

function pointsText(points: readonly (Mark | undefined)[]): string {
  const texts = points.flatMap((mark) =>
    mark ? [`revision ${String(mark[1])} at ${new Date(mark[0]).toISOString()}`] : [],
  );
  if (texts.length === 0) return "nothing can be restored until the store has a backup of this cluster";
  return `the nearest that can be restored ${texts.length === 1 ? "is" : "are"} ${texts.join(" and ")}`;
}

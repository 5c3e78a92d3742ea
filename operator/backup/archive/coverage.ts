import type { Manifest } from "../../types/manifest.ts";
import type { Catalog } from "./catalog.ts";
import type { Mark } from "./segment-format.ts";
import type { StoredSegment } from "./segment-name.ts";

/** After a backup has completed, the next mark is at most this late. */
const MARK_DELAY_MS = 2000;

/** A stretch of a timeline in which every revision can be restored: from a backup to the last segment before a gap. */
export interface Window {
  readonly from: Mark;
  readonly to: Mark;
}

/** The segments that lead on from a revision without a gap, up to `until`. Where two archivers overlap, it takes the first. */
export function chainFrom(
  segments: readonly StoredSegment[],
  revision: number,
  until = Infinity,
): readonly StoredSegment[] {
  const chain: StoredSegment[] = [];
  let reached = revision;
  for (const segment of segments) {
    if (reached >= until || segment.first > reached + 1) break;
    if (segment.last <= reached) continue;
    chain.push(segment);
    reached = segment.last;
  }
  return chain;
}

/** The windows of a timeline, oldest first. */
export function windowsOf({ segments, bases }: Pick<Catalog, "segments" | "bases">): readonly Window[] {
  const windows: Window[] = [];
  // Segments that were read from the cluster's history have no time.
  const marked = segments.filter(({ timeMs }) => timeMs > 0);
  const firstMarkMs = marked.reduce((first, { timeMs }) => Math.min(first, timeMs), Infinity);
  for (const { revision, completedAt } of bases) {
    if (revision <= (windows.at(-1)?.to[1] ?? 0)) continue;
    const last = chainFrom(segments, revision).at(-1)?.last ?? revision;
    const fromMs = Math.max(Date.parse(completedAt) + MARK_DELAY_MS, marked.length > 0 ? firstMarkMs : 0);
    const times = marked
      .filter((segment) => segment.last >= revision && segment.last <= last)
      .map(({ timeMs }) => timeMs);
    const toMs = times.reduce((a, b) => Math.max(a, b), times[0] ?? fromMs);
    windows.push({ from: [fromMs, revision], to: [toMs, last] });
  }
  return windows;
}

/** The newest backup from which the segments reach a revision. */
export function baseFor({ segments, bases }: Catalog, revision: number): Manifest | undefined {
  const base = bases.findLast((each) => each.revision <= revision);
  const reached = base && (chainFrom(segments, base.revision, revision).at(-1)?.last ?? base.revision);
  return reached !== undefined && reached >= revision ? base : undefined;
}

/**
 * The segments that retention deletes: those that the newest backup older than `keepMs` has made unnecessary, or else the
 * oldest backup. Without a backup, or once a timeline has ended long ago, their own age decides.
 */
export function expiredSegments({ segments, bases }: Catalog, keepMs: number, nowMs: number): readonly StoredSegment[] {
  const isOld = (timeMs: number): boolean => nowMs - timeMs > keepMs;
  const cut = bases.findLast(({ completedAt }) => isOld(Date.parse(completedAt))) ?? bases[0];
  if (!cut || segments.every(({ timeMs }) => isOld(timeMs))) return segments.filter(({ timeMs }) => isOld(timeMs));
  // A segment without rows still shows that nothing was written after the backup.
  return segments.filter(({ last, timeMs }) => last <= cut.revision && timeMs < Date.parse(cut.startedAt));
}

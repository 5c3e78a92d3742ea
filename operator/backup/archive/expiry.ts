import type { Catalog } from "./catalog.ts";
import type { StoredSegment } from "./segment-name.ts";

/**
 * Returns the keys of the files that retention deletes, oldest first. An untimed span expires with the segments around
 * it.
 */
export function expiredKeys(catalog: Catalog, retentionMs: number, nowMs: number): ReadonlySet<string> {
  const keys = new Set(expiredSegments(catalog, retentionMs, nowMs).map(({ key }) => key));
  const oldestRetainedMs = catalog.segments
    .filter(({ key, timeMs }) => timeMs > 0 && !keys.has(key))
    .reduce((first, { timeMs }) => Math.min(first, timeMs), Infinity);
  for (const { key, toMs } of catalog.untimed) if (toMs < oldestRetainedMs) keys.add(key);
  return keys;
}

/**
 * Returns the segments that are superseded by the newest backup older than `keepMs`, or by the oldest backup if none is
 * that old. If there is no backup, or the timeline ended more than `keepMs` ago, segments expire by their own age.
 */
function expiredSegments(
  { segments, bases, skipped }: Catalog,
  retentionMs: number,
  nowMs: number,
): readonly StoredSegment[] {
  const isPastRetention = (timeMs: number): boolean => nowMs - timeMs > retentionMs;
  if (segments.every(({ timeMs }) => isPastRetention(timeMs))) return segments;
  // A skipped backup may be the oldest one, and may become readable again.
  const oldestBackup = skipped.length === 0 ? bases[0] : undefined;
  const cutoffBackup = bases.findLast(({ completedAt }) => isPastRetention(Date.parse(completedAt))) ?? oldestBackup;
  // A segment without rows still shows that nothing was written after the backup.
  if (cutoffBackup)
    return segments.filter(
      ({ last, timeMs }) => last <= cutoffBackup.revision && timeMs < Date.parse(cutoffBackup.startedAt),
    );
  // A segment without a mark has the time 0, so it expires by its position in the list.
  const lastOldIndex = segments.findLastIndex(({ timeMs }) => timeMs > 0 && isPastRetention(timeMs));
  return segments.slice(0, lastOldIndex + 1).filter(({ timeMs }) => isPastRetention(timeMs));
}

import type { Catalog } from "./catalog.ts";
import type { StoredSegment } from "./segment-name.ts";

/**
 * Returns the keys of the archive files that have expired under the retention period. The segments, which hold the
 * cluster's changes, come first, from oldest to newest.
 *
 * The other files each record an untimed span, in which the times of writes are unknown. Such a file expires once its
 * span ends before the earliest recorded time of a retained segment. If no retained segment has a time, it expires by
 * its own age.
 */
export function expiredKeys(catalog: Catalog, retentionMs: number, nowMs: number): ReadonlySet<string> {
  const keys = new Set(expiredSegments(catalog, retentionMs, nowMs).map(({ key }) => key));
  const oldestRetainedMs = catalog.segments
    .filter(({ key, timeMs }) => timeMs > 0 && !keys.has(key))
    .reduce((first, { timeMs }) => Math.min(first, timeMs), Infinity);
  const cutoffMs = oldestRetainedMs === Infinity ? nowMs - retentionMs : oldestRetainedMs;
  for (const { key, toMs } of catalog.untimed) if (toMs < cutoffMs) keys.add(key);
  return keys;
}

/**
 * Returns the expired segments. The first rule that applies decides:
 *
 * 1. If all segments and untimed spans are older than `retentionMs`, all segments expire. Only its untimed span shows
 *    the age of a segment that was appended from a volume.
 * 2. If a backup is older than `retentionMs`, the newest such backup is the cutoff. Otherwise the oldest backup is the
 *    cutoff. The segments that the cutoff backup supersedes expire.
 * 3. If there is no cutoff backup, segments expire by their own age.
 */
function expiredSegments(
  { segments, untimed, bases, skipped }: Catalog,
  retentionMs: number,
  nowMs: number,
): readonly StoredSegment[] {
  const isPastRetention = (timeMs: number): boolean => nowMs - timeMs > retentionMs;
  if (segments.every(({ timeMs }) => isPastRetention(timeMs)) && untimed.every(({ toMs }) => isPastRetention(toMs)))
    return segments;
  // If a backup was skipped as unusable, the oldest backup is unknown. The skipped backup may be the oldest, and may
  // become readable again.
  const oldestBackup = skipped.length === 0 ? bases[0] : undefined;
  const cutoffBackup = bases.findLast(({ completedAt }) => isPastRetention(Date.parse(completedAt))) ?? oldestBackup;
  // Keep the segments that date from after the backup started, even if they hold no changes. They show that nothing was
  // written after the backup.
  if (cutoffBackup)
    return segments.filter(
      ({ last, timeMs }) => last <= cutoffBackup.revision && timeMs < Date.parse(cutoffBackup.startedAt),
    );
  // A segment without a recorded time has `timeMs` 0. It expires only if a segment later in the list has expired by
  // age.
  const lastOldIndex = segments.findLastIndex(({ timeMs }) => timeMs > 0 && isPastRetention(timeMs));
  return segments.slice(0, lastOldIndex + 1).filter(({ timeMs }) => isPastRetention(timeMs));
}

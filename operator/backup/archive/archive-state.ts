import { MAX_UNTIMED_SPANS, type ArchiverState, type ArchiveStatus } from "../../types/backup/archive-schema.ts";
import { withoutUnreadableFiles, type Catalog } from "./catalog.ts";
import { lastGap, lastArchivedRevision, restorableWindows, type Gap, type RestorableWindow } from "./coverage.ts";

/** The auth revision of a new cluster. The auth revision counts changes to users and roles. */
const FIRST_AUTH_REVISION = 1;

const BACKUP_CAUSES = {
  NoBackup: "the archive needs a backup to start from",
  Gap: "the archive has a gap, and needs a backup to continue from",
  AuthChanged: "users or roles have changed, and only a backup holds them",
} as const;

/** The part of an archiver's report that is derived from the store's contents. */
export type ArchiveState = Pick<
  ArchiverState,
  "archive" | "backupReason" | "backupCause" | "gapCause" | "isInterrupted"
>;

/**
 * Returns the range that can be restored for one timeline (one continuous revision history of a cluster), and whether
 * the timeline needs a new backup.
 *
 * The archive stores the cluster's changes in files called segments. A window is a range of revisions that can be
 * restored from a backup and the segments that follow it without a gap. The archive is interrupted if no window ends at
 * its last revision.
 *
 * `authRevision` is the cluster's current auth revision.
 */
export function archiveState(catalog: Catalog, authRevision: number | undefined): ArchiveState {
  const lastRevision = lastArchivedRevision(catalog);
  // A backup may be newer than the last segment, so ignore windows that start after the last archived revision.
  const window = restorableWindows(catalog).findLast(({ first }) => first <= lastRevision);
  const gap = lastGap(catalog);
  const isInterrupted = lastRevision > 0 && window?.last !== lastRevision;
  const backupReason = unscheduledBackupReason(catalog, { isInterrupted, hasGap: gap !== undefined, authRevision });
  return {
    archive: {
      clusterID: catalog.timeline.clusterId,
      ...(window && toWindowStatus(window)),
      ...(gap && { lastGap: `revisions ${String(gap.first)} to ${String(gap.last)}` }),
      ...(catalog.skipped.length > 0 && { skippedBackups: catalog.skipped.length }),
    },
    ...(isInterrupted && { isInterrupted }),
    ...(gap && { gapCause: describeGapCause(catalog, gap) }),
    ...(backupReason && { backupReason, backupCause: BACKUP_CAUSES[backupReason] }),
  };
}

/**
 * Converts a window to its status fields. `untimed` lists the time spans in which the times of writes are unknown, so
 * that they can be restored only by revision. The times keep their milliseconds, because a rounded time may lie outside
 * the window.
 */
function toWindowStatus({ last: revision, times, untimed }: RestorableWindow): ArchiveStatus {
  if (!times) return { revision };
  const reportedSpans = untimed
    .slice(-MAX_UNTIMED_SPANS)
    .map(({ fromMs, toMs }) => ({ from: formatTime(fromMs), to: formatTime(toMs) }));
  return {
    recoverableFrom: formatTime(untimed.at(-MAX_UNTIMED_SPANS - 1)?.toMs ?? times.fromMs),
    time: formatTime(times.toMs),
    revision,
    ...(reportedSpans.length > 0 && { untimed: reportedSpans }),
  };
}

function formatTime(ms: number): string {
  return new Date(ms).toISOString();
}

function describeGapCause({ segments, unreadable }: Catalog, gap: Gap): string {
  const unreadableSegment = segments.findLast(
    ({ key, first, last }) => first <= gap.last && last >= gap.first && unreadable.has(key),
  );
  if (!unreadableSegment) return "a compaction overtook the archiver, or their segments were deleted";
  return `the segment ${unreadableSegment.key} cannot be read: ${unreadable.get(unreadableSegment.key)?.message ?? ""}`;
}

/** Returns the reason why the archive needs an unscheduled backup, if it needs one. */
function unscheduledBackupReason(
  catalog: Catalog,
  state: { readonly isInterrupted: boolean; readonly hasGap: boolean; readonly authRevision: number | undefined },
): ArchiverState["backupReason"] {
  const { bases } = withoutUnreadableFiles(catalog);
  const [lastRevision, newestBackup] = [lastArchivedRevision(catalog), bases.at(-1)];
  if (state.isInterrupted && (newestBackup?.revision ?? 0) < lastRevision) return state.hasGap ? "Gap" : "NoBackup";
  const isOutdated = newestBackup && (newestBackup.authRevision ?? FIRST_AUTH_REVISION) < (state.authRevision ?? 0);
  return isOutdated ? "AuthChanged" : undefined;
}

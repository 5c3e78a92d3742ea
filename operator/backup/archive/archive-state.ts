import { MAX_UNTIMED_SPANS, type ArchiverState, type ArchiveStatus } from "../../types/backup/archive-schema.ts";
import { withoutUnreadableFiles, type Catalog } from "./catalog.ts";
import { lastGap, lastArchivedRevision, windowsOf, type Gap, type Window } from "./coverage.ts";

/** The revision of the users and roles in a new cluster. */
const FIRST_AUTH_REVISION = 1;

/** The part of an archiver's report that is derived from the store's contents. */
export type ArchiveState = Pick<ArchiverState, "archive" | "backupCause" | "gapCause" | "isInterrupted">;

/**
 * Returns the range of a timeline that can be restored, and whether the timeline needs a backup. `authRevision` is the
 * cluster's current auth revision.
 */
export function archiveState(catalog: Catalog, authRevision: number | undefined): ArchiveState {
  const end = lastArchivedRevision(catalog);
  // A backup may be ahead of the last segment.
  const window = windowsOf(catalog).findLast(({ first }) => first <= end);
  const gap = lastGap(catalog);
  const isInterrupted = end > 0 && window?.last !== end;
  const backupCause = extraBackupCause(catalog, { isInterrupted, hasGap: gap !== undefined, authRevision });
  return {
    archive: {
      clusterID: catalog.timeline.clusterId,
      ...(window && windowStatus(window)),
      ...(gap && { lastGap: `revisions ${String(gap.first)} to ${String(gap.last)}` }),
      ...(catalog.skipped.length > 0 && { skippedBackups: catalog.skipped.length }),
    },
    ...(isInterrupted && { isInterrupted }),
    ...(gap && { gapCause: gapCause(catalog, gap) }),
    ...(backupCause !== undefined && { backupCause }),
  };
}

/**
 * Converts a window to its status fields. The times keep their milliseconds, because a rounded time may lie outside the
 * window.
 */
function windowStatus({ last: revision, times, untimed }: Window): ArchiveStatus {
  if (!times) return { revision };
  const listed = untimed
    .slice(-MAX_UNTIMED_SPANS)
    .map(({ fromMs, toMs }) => ({ from: formatTime(fromMs), to: formatTime(toMs) }));
  return {
    recoverableFrom: formatTime(untimed.at(-MAX_UNTIMED_SPANS - 1)?.toMs ?? times.fromMs),
    time: formatTime(times.toMs),
    revision,
    ...(listed.length > 0 && { untimed: listed }),
  };
}

function formatTime(ms: number): string {
  return new Date(ms).toISOString();
}

function gapCause({ segments, unreadable }: Catalog, gap: Gap): string {
  const unreadableSegment = segments.findLast(
    ({ key, first, last }) => first <= gap.last && last >= gap.first && unreadable.has(key),
  );
  if (!unreadableSegment) return "a compaction overtook the archiver, or their segments were deleted";
  return `the segment ${unreadableSegment.key} cannot be read: ${unreadable.get(unreadableSegment.key) ?? ""}`;
}

/**
 * Returns the reason why the archive needs an unscheduled backup, if it needs one. The operator rate-limits these
 * backups separately for each message.
 */
function extraBackupCause(
  catalog: Catalog,
  state: { readonly isInterrupted: boolean; readonly hasGap: boolean; readonly authRevision: number | undefined },
): string | undefined {
  const { bases } = withoutUnreadableFiles(catalog);
  const [end, newest] = [lastArchivedRevision(catalog), bases.at(-1)];
  if (state.isInterrupted && (newest?.revision ?? 0) < end)
    return state.hasGap
      ? "the archive has a gap, and needs a backup to continue from"
      : "the archive needs a backup to start from";
  const isOutdated = newest && (newest.authRevision ?? FIRST_AUTH_REVISION) < (state.authRevision ?? 0);
  return isOutdated ? "users or roles have changed, and only a backup holds them" : undefined;
}

import type { ArchiverState, ArchiveStatus } from "../../types/archive-schema.ts";
import { findCondition, isTrue, type ConditionUpdate } from "../../types/condition.ts";
import type { EtcdBackupSchedule } from "../../types/etcd-backup-schedule.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import type { ObservedSchedule } from "./observed-schedule.ts";
import { clipped } from "./status-message.ts";
import type { JobTrouble } from "./job-outcome.ts";

/** An archiver that is overtaken again and again causes at most one extra backup in this time. */
const EXTRA_BACKUP_EVERY_MS = 900_000;

/** What the archiver has reported, or why there is no report. */
export type ObservedArchiver = { readonly state: ArchiverState } | { readonly trouble: JobTrouble };

/** Why a schedule with `spec.archive` should have no archiver at the moment. */
export function archiveObstacle(
  { schedule, obstacle }: ObservedSchedule,
  cluster: EtcdCluster | undefined,
): JobTrouble | undefined {
  if (schedule.spec.suspend) return { reason: "Suspended", message: "spec.suspend is true" };
  if (obstacle || !cluster) return obstacle;
  const { metadata, status } = cluster;
  if (isTrue(status?.conditions, "Hibernated"))
    return { reason: "Hibernated", message: `EtcdCluster ${metadata.name} is hibernated` };
  if (status?.clusterID !== undefined) return undefined;
  return { reason: "NotFounded", message: `EtcdCluster ${metadata.name} is not bootstrapped yet` };
}

/** `status.archive` and the condition Archiving. Without a report, the last known window stays, and the lag grows. */
export function archiveStatus(
  { status }: EtcdBackupSchedule,
  observed: ObservedArchiver,
  nowMs: number,
): { readonly archive: ArchiveStatus; readonly condition: ConditionUpdate<"Archiving"> } {
  const type = "Archiving";
  const { lagSeconds: _lag, ...before } = status?.archive ?? {};
  if ("trouble" in observed) {
    const { reason, message } = observed.trouble;
    const earlier = findCondition(status?.conditions, type);
    const sinceMs = earlier?.status === "False" ? Date.parse(earlier.lastTransitionTime) : nowMs;
    const isExpected = ["Suspended", "Hibernated", "ClusterNotFound"].includes(reason);
    const archive = { ...before, ...(!isExpected && { lagSeconds: coarse((nowMs - sinceMs) / 1000) }) };
    return { archive, condition: { type, status: "False", reason, message: clipped(message) } };
  }
  const { problem, backupCause } = observed.state;
  const lastGap = observed.state.archive.lastGap ?? before.lastGap;
  const lagSeconds = coarse(observed.state.archive.lagSeconds ?? 0);
  const archive = { ...observed.state.archive, lagSeconds, ...(lastGap !== undefined && { lastGap }) };
  if (problem)
    return { archive, condition: { type, status: "False", reason: problem.reason, message: clipped(problem.message) } };
  if (archive.recoverableFrom === undefined) {
    const message = backupCause ?? "the archiver is storing its first segments";
    return {
      archive,
      condition: { type, status: "False", reason: backupCause ? "WaitingForBackup" : "Starting", message },
    };
  }
  const message = `the archive can restore any moment from ${archive.recoverableFrom}`;
  return { archive, condition: { type, status: "True", reason: "Archiving", message } };
}

/** Why the schedule takes a backup out of turn now. Undefined if it takes none. */
export function extraBackupCause(
  { nowMs, active, backups }: ObservedSchedule,
  observed: ObservedArchiver,
): string | undefined {
  if (!("state" in observed) || active.length > 0) return undefined;
  const { backupCause, archive, problem } = observed.state;
  const isTooSoon = backups.some(({ metadata, status }) => {
    if ((status?.clusterID ?? archive.clusterID) !== archive.clusterID) return false;
    const isExtra = metadata.annotations?.[ANNOTATIONS.takenFor] !== undefined;
    // The archiver may not have seen a backup that has just completed.
    const isUnseen = nowMs - Date.parse(status?.verifiedAt ?? "") < 15_000;
    return isUnseen || (isExtra && nowMs - Date.parse(metadata.creationTimestamp ?? "") < EXTRA_BACKUP_EVERY_MS);
  });
  return isTooSoon || problem ? undefined : backupCause;
}

/** Each write of the status causes another reconcile, so the lag changes only every ten seconds. */
function coarse(seconds: number): number {
  return Math.floor(seconds / 10) * 10;
}

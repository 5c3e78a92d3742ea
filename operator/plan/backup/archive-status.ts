import type { ArchiverState, ArchiveStatus } from "../../types/backup/archive-schema.ts";
import { findCondition, isTrue, timestamp, type ConditionUpdate } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { lastClusterId } from "../../types/cluster/seeding-schema.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import type { ObservedSchedule } from "./observed-schedule.ts";
import { truncateMessage } from "./status-message.ts";
import type { JobProblem } from "./job-outcome.ts";

/** The minimum time between two unscheduled backups that the archiver requests for the same cause. */
const EXTRA_BACKUP_INTERVAL_MS = 900_000;
/** How long the archiver may take to discover a completed backup. */
const BACKUP_DISCOVERY_MS = 15_000;
/** A restore to any time at least this long after a backup's completion gets that backup's revision or a later one. */
const BACKUP_TIME_MARGIN_MS = 10_000;
/** From this lag on, the Archiving condition mentions that compaction waits. */
const NOTABLE_LAG_SECONDS = 60;

/**
 * The state that the archiver reported, or the reason why there is no report. The archiver is the process that
 * continuously copies a cluster's changes to the archive in the backup store, for point-in-time recovery.
 */
export type ObservedArchiver = { readonly state: ArchiverState } | { readonly unavailableCause: JobProblem };

type ArchivingCondition = ConditionUpdate<"Archiving">;

/** Returns the reason why a schedule with `spec.archive` should not run an archiver at the moment, if there is one. */
export function archiveObstacle(
  { schedule, obstacle }: ObservedSchedule,
  cluster: EtcdCluster | undefined,
): JobProblem | undefined {
  if (schedule.spec.suspend) return { reason: "Suspended", message: "spec.suspend is true" };
  if (obstacle || !cluster) return obstacle;
  const { metadata, status } = cluster;
  if (isTrue(status?.conditions, "Hibernated"))
    return { reason: "Hibernated", message: `EtcdCluster ${metadata.name} is hibernated` };
  // The members of a cluster that is being replaced still acknowledge writes at first.
  if (lastClusterId(cluster.status) !== undefined) return undefined;
  return { reason: "NotFounded", message: `EtcdCluster ${metadata.name} is not bootstrapped yet` };
}

/**
 * Computes `status.archive` and the Archiving condition. The status describes the recovery window, which is the range
 * of times that the archive can restore. Without a report from the archiver, the last known window is kept. The
 * reported lag then grows, unless the schedule is suspended or the cluster is hibernated or missing.
 */
export function archiveStatus(
  observed: ObservedSchedule,
  archiver: ObservedArchiver,
): { readonly archive: ArchiveStatus; readonly condition: ArchivingCondition } {
  const { nowMs, schedule } = observed;
  const { lagSeconds: _lag, ...previousArchive } = schedule.status?.archive ?? {};
  if ("unavailableCause" in archiver) {
    const previousCondition = findCondition(schedule.status?.conditions, "Archiving");
    const sinceMs = previousCondition?.status === "False" ? Date.parse(previousCondition.lastTransitionTime) : nowMs;
    const isExpected = ["Suspended", "Hibernated", "ClusterNotFound"].includes(archiver.unavailableCause.reason);
    const archive = isExpected
      ? trimToRetention(previousArchive, observed)
      : { ...previousArchive, lagSeconds: roundLag((nowMs - sinceMs) / 1000) };
    return { archive, condition: withCompactionNote(notArchiving(archiver.unavailableCause), archive) };
  }
  const reported = archiver.state.archive;
  const archive = {
    ...preservedFields(previousArchive, reported),
    ...reported,
    lagSeconds: roundLag(reported.lagSeconds ?? 0),
  };
  return { archive, condition: withCompactionNote(archivingCondition(observed, archiver.state), archive) };
}

/** Returns the annotations of the unscheduled backup to take now, which say why. Returns undefined if none is due. */
export function extraBackupCause(
  observed: ObservedSchedule,
  archiver: ObservedArchiver,
): Readonly<Record<string, string>> | undefined {
  if (!("state" in archiver) || observed.active.length > 0 || archiver.state.problem) return undefined;
  const { backupCause, backupReason } = archiver.state;
  if (!backupCause || !backupReason || extraBackupDueMs(observed, archiver.state) > observed.nowMs) return undefined;
  return { [ANNOTATIONS.takenFor]: backupCause, [ANNOTATIONS.takenForReason]: backupReason };
}

/** Checks whether the archive lacks a recovery window only because the archiver has not discovered a new backup yet. */
export function isWindowImminent({ backups, nowMs }: ObservedSchedule, archiver: ObservedArchiver): boolean {
  const isNew = backups.some(({ status }) => nowMs - Date.parse(status?.verifiedAt ?? "") < BACKUP_DISCOVERY_MS);
  return isNew && "state" in archiver && archiver.state.archive.revision === undefined;
}

/**
 * Returns the earliest time for an unscheduled backup. The archiver first gets time to discover recent backups, and
 * backups for the same reason are rate-limited.
 */
function extraBackupDueMs({ backups }: ObservedSchedule, { backupReason, archive }: ArchiverState): number {
  const times = backups
    .filter(({ status }) => (status?.clusterID ?? archive.clusterID) === archive.clusterID)
    .flatMap(({ metadata: { annotations, creationTimestamp = "" }, status }) => [
      Date.parse(status?.verifiedAt ?? "") + BACKUP_DISCOVERY_MS,
      backupReason !== undefined && annotations?.[ANNOTATIONS.takenForReason] === backupReason
        ? Date.parse(creationTimestamp) + EXTRA_BACKUP_INTERVAL_MS
        : 0,
    ]);
  return Math.max(0, ...times.filter((ms) => !Number.isNaN(ms)));
}

/**
 * Moves the start of the last known recovery window to the oldest backup that remains in it, because retention keeps
 * deleting backups while no archiver runs. If the window becomes empty, its times are removed, including the `untimed`
 * spans, which can be restored only by revision.
 */
function trimToRetention(archive: ArchiveStatus, { backups }: ObservedSchedule): ArchiveStatus {
  const { recoverableFrom = "", time = "", revision = 0, untimed: _untimed, ...rest } = archive;
  const completedMs = backups
    .filter(
      ({ metadata, status }) => metadata.deletionTimestamp === undefined && status?.clusterID === archive.clusterID,
    )
    .filter(({ status }) => (status?.revision ?? Infinity) <= revision)
    .map(({ status }) => Date.parse(status?.completedAt ?? ""));
  if (completedMs.length === 0) return rest;
  const oldestMs = Math.min(...completedMs);
  if (oldestMs <= Date.parse(recoverableFrom)) return archive;
  const fromMs = oldestMs + BACKUP_TIME_MARGIN_MS;
  return fromMs <= Date.parse(time) ? { ...archive, recoverableFrom: timestamp(fromMs) } : { ...rest, revision };
}

/**
 * Returns the fields of the previous status that the archiver may be unable to report: the last gap in the archive,
 * which may have expired, and the last archived revision of the previous cluster.
 */
function preservedFields(
  { clusterID, revision, lastGap, previous }: ArchiveStatus,
  reported: ArchiveStatus,
): ArchiveStatus {
  if (clusterID !== undefined && clusterID !== reported.clusterID)
    return { previous: { clusterID, ...(revision !== undefined && revision > 0 && { revision }) } };
  return { ...(lastGap !== undefined && { lastGap }), ...(previous && { previous }) };
}

function archivingCondition(observed: ObservedSchedule, state: ArchiverState): ArchivingCondition {
  const { archive, problem, backupCause, isInterrupted = false } = state;
  const { recoverableFrom, revision, untimed = [], skippedBackups } = archive;
  if (problem) return notArchiving(problem);
  const backupMessage =
    backupCause === undefined ? undefined : `${backupCause}: ${awaitedBackupMessage(observed, state)}`;
  if (backupMessage !== undefined && (isInterrupted || revision === undefined)) {
    const end = revision === undefined ? "" : `nothing after revision ${String(revision)} can be restored; `;
    return notArchiving({ reason: "WaitingForBackup", message: `${end}${backupMessage}` });
  }
  if (isInterrupted || recoverableFrom === undefined)
    return notArchiving({ reason: "Starting", message: "the archiver is storing the first segments after a backup" });
  const exception = untimed.length === 0 ? "" : ", except the times in status.archive.untimed";
  const parts = [
    `the archive can restore any moment from ${recoverableFrom}${exception}`,
    ...(backupMessage === undefined ? [] : [backupMessage]),
    ...(skippedBackups === undefined ? [] : ["some backups cannot be read, and the archiver's log names them"]),
  ];
  return { type: "Archiving", status: "True", reason: "Archiving", message: parts.join("; ") };
}

/** Describes the backup that the archiver is waiting for: the one that is running, or when the next one starts. */
function awaitedBackupMessage(observed: ObservedSchedule, state: ArchiverState): string {
  const { active, backups, nowMs } = observed;
  const running = backups.find(({ metadata }) => metadata.name === active[0]);
  if (running) return `waiting for EtcdBackup ${running.metadata.name} (${running.status?.message ?? "it is new"})`;
  const dueMs = extraBackupDueMs(observed, state);
  return `the schedule takes one ${dueMs > nowMs ? `at ${timestamp(dueMs)}` : "now"}`;
}

function withCompactionNote(condition: ArchivingCondition, { lagSeconds = 0 }: ArchiveStatus): ArchivingCondition {
  if (lagSeconds < NOTABLE_LAG_SECONDS) return condition;
  const note =
    "automatic compaction waits for the archive until the data fills half of the quota or of the index memory";
  return { ...condition, message: `${condition.message}; ${note}` };
}

function notArchiving({ reason, message }: JobProblem): ArchivingCondition {
  return { type: "Archiving", status: "False", reason, message: truncateMessage(message) };
}

/** Rounds the lag down to a multiple of ten seconds, because each status write triggers another reconcile. */
function roundLag(seconds: number): number {
  return Math.floor(seconds / 10) * 10;
}

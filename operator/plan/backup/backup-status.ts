import type { JobResult } from "../../types/jobs/job-result.ts";
import { findCondition, setCondition, timestamp, type Condition, type ConditionUpdate } from "../../types/condition.ts";
import type { BackupConditionType, EtcdBackup, EtcdBackupStatus } from "../../types/backup/etcd-backup.ts";
import { ordinalOfPeerUrl, podName } from "../../types/names.ts";
import { START_DELAY_REASONS, type JobProblem } from "./job-outcome.ts";
import { truncateMessage, waitingSince } from "./status-message.ts";
import { snapshotSizes } from "../../types/backup/snapshot-sizes.ts";
import { withProgress, type JobProgress } from "../../types/jobs/job-progress.ts";

type Update = ConditionUpdate<BackupConditionType>;

/** The result of a backup Job that stored a snapshot. */
export type StoredBackup = Extract<JobResult, { readonly ok: true; readonly command: "backup-upload" }>;

/**
 * The reason of the `Failed` condition after a Job was lost, which means that it was deleted before its result was
 * read. The Job is re-created once, and a second loss fails the backup.
 */
export const JOB_LOST = "JobLost";

/** Builds the status of an EtcdBackup whose Job cannot be created yet. */
export function pendingStatus(
  backup: EtcdBackup,
  { reason, message }: { readonly reason: string; readonly message: string },
  nowMs: number,
): EtcdBackupStatus {
  const waitMessage = waitingSince(backup.status?.message, message, nowMs);
  return withConditions(
    backup,
    { phase: "Pending", message: waitMessage },
    unfinishedConditions(backup, reason, waitMessage),
    nowMs,
  );
}

/**
 * Builds the status of a backup whose Job is about to be created. It records the snapshot's key before the Job can
 * write to it.
 */
export function startingStatus(
  backup: EtcdBackup,
  target: Required<Pick<EtcdBackupStatus, "key" | "clusterUID" | "clusterID" | "member">>,
  nowMs: number,
): EtcdBackupStatus {
  const message = `creating a Job to take a snapshot from ${target.member}`;
  return withConditions(
    backup,
    { ...target, phase: "Pending", message },
    unfinishedConditions(backup, "Starting", message),
    nowMs,
  );
}

/** Builds the status of a backup whose Job is running, including any problem that the Job has. */
export function runningStatus(
  backup: EtcdBackup,
  job: string,
  { problem, progress }: { readonly problem?: JobProblem; readonly progress?: JobProgress | undefined },
  nowMs: number,
): EtcdBackupStatus {
  const startedAt = backup.status?.startedAt ?? timestamp(nowMs);
  const runningMessage = `the Job ${job} has been running since ${startedAt}`;
  const state = START_DELAY_REASONS.has(problem?.reason ?? "")
    ? `the Job ${job} is waiting for a pod`
    : `${runningMessage}; retrying after a failed attempt`;
  const message = truncateMessage(problem ? `${state}: ${problem.message}` : runningMessage);
  const updates = unfinishedConditions(backup, "Running", message).map((update) =>
    update.type === "Failed" && problem && update.reason !== JOB_LOST
      ? { ...update, reason: problem.reason, message: truncateMessage(problem.message) }
      : update,
  );
  const fields = { startedAt, message: withProgress(message, progress), ...(progress && { progress }) };
  return withConditions(backup, { phase: "Running", ...fields }, updates, nowMs);
}

/**
 * Builds the status of a backup whose Job was lost. The backup returns to Pending, so that the Job is re-created once.
 */
export function lostStatus(backup: EtcdBackup, message: string, nowMs: number): EtcdBackupStatus {
  const lost: Update = { type: "Failed", status: "False", reason: JOB_LOST, message };
  return withConditions(
    backup,
    { phase: "Pending", message },
    [...unfinishedConditions(backup, JOB_LOST, message), lost],
    nowMs,
  );
}

/** Builds the status of a backup that has failed permanently. */
export function failedStatus(
  backup: EtcdBackup,
  { reason, message: fullMessage }: { readonly reason: string; readonly message: string },
  nowMs: number,
): EtcdBackupStatus {
  const message = truncateMessage(fullMessage);
  const updates: readonly Update[] = [
    { type: "Complete", status: "False", reason: "BackupFailed", message },
    { type: "Failed", status: "True", reason, message },
    { type: "Verified", status: "False", reason: "NotStored", message },
  ];
  return withConditions(backup, { phase: "Failed", message }, updates, nowMs);
}

/** Builds the status of a stored backup. The Job has read the snapshot back before reporting success. */
export function storedStatus(backup: EtcdBackup, result: StoredBackup, nowMs: number): EtcdBackupStatus {
  const { revision, sizeBytes, uri, logTrouble, note, sourceRevision } = result;
  const warning = logTrouble === undefined ? "" : `. The member's last writes may be missing or wrong: ${logTrouble}`;
  const stored = `revision ${String(revision)} (${String(sizeBytes)} bytes) is stored as ${uri}`;
  const updates: readonly Update[] = [
    { type: "Complete", status: "True", reason: "BackupCompleted", message: stored },
    { type: "Failed", status: "False", reason: "NotFailed", message: stored },
    { type: "Verified", status: "True", reason: "BackupVerified", message: "the snapshot was read back and is intact" },
  ];
  const fields: EtcdBackupStatus = {
    phase: "Verified",
    ...(!backup.spec.fromArchive && { member: endpointMember(backup, result.endpoint) }),
    clusterID: result.clusterID,
    clusterUID: result.clusterUID,
    revision,
    ...(sourceRevision !== undefined && { sourceRevision }),
    raftTerm: result.raftTerm,
    raftIndex: result.raftIndex,
    ...(logTrouble !== undefined && { logTrouble }),
    uri,
    key: result.key,
    ...snapshotSizes(result),
    sha256: result.sha256,
    hashKV: result.hashKV,
    serverVersion: result.serverVersion,
    startedAt: wholeSeconds(result.startedAt),
    completedAt: wholeSeconds(result.completedAt),
    verifiedAt: wholeSeconds(result.verifiedAt),
    message: `${stored}; it was read back and is intact${warning}${note === undefined ? "" : `. ${note}`}`,
  };
  return withConditions(backup, fields, updates, nowMs);
}

/**
 * Returns the name of the pod behind a client URL. For a URL outside the cluster, returns `spec.member` or else the URL
 * itself.
 */
function endpointMember(
  { metadata: { namespace }, spec: { clusterRef, member } }: EtcdBackup,
  endpoint: string,
): string {
  const ordinal = ordinalOfPeerUrl({ name: clusterRef.name, namespace }, endpoint);
  return ordinal === undefined ? (member ?? endpoint) : podName(clusterRef.name, ordinal);
}

function wholeSeconds(time: string): string {
  return timestamp(Date.parse(time));
}

function unfinishedConditions({ status }: EtcdBackup, reason: string, message: string): readonly Update[] {
  const isLost = findCondition(status?.conditions, "Failed")?.reason === JOB_LOST;
  const failed = isLost
    ? { reason: JOB_LOST, message: "the backup Job was lost once and was re-created" }
    : { reason: "NotFailed", message: "the backup has not failed" };
  return [
    { type: "Complete", status: "False", reason, message },
    { type: "Failed", status: "False", ...failed },
    { type: "Verified", status: "False", reason: "NotStored", message: "the snapshot is not stored yet" },
  ];
}

function withConditions(
  { metadata: { generation = 0 }, status }: EtcdBackup,
  fields: EtcdBackupStatus,
  updates: readonly Update[],
  nowMs: number,
): EtcdBackupStatus {
  const conditions = updates.reduce<readonly Condition[]>(
    (current, update) => setCondition(current, update, generation, nowMs),
    status?.conditions ?? [],
  );
  const { progress: _outdated, ...kept } = status ?? {};
  return { ...kept, ...fields, observedGeneration: generation, conditions };
}

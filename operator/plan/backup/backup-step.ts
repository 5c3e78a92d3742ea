import { snapshotKey } from "../../types/backup/backup-layout.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdBackup, EtcdBackupStatus } from "../../types/backup/etcd-backup.ts";
import { backupJobName } from "../../types/names.ts";
import { recordedStatus } from "./backup-record.ts";
import { strandedOn, type JobOutcome, type JobProblem } from "./job-outcome.ts";
import type { BackupSource } from "./backup-source.ts";
import { JOB_LOST, type StoredBackup } from "./backup-status.ts";
import type { JobProgress } from "../../types/jobs/job-progress.ts";

/** How long a finished Job is kept so that users can read its log. A failed Job is kept longer. */
const VERIFIED_JOB_TTL_MS = 3_600_000;
const FAILED_JOB_TTL_MS = 24 * 3_600_000;

/** The observed state of an EtcdBackup, and the only input of `backupStep`. */
export interface BackupObservation {
  readonly nowMs: number;
  readonly backup: EtcdBackup;
  readonly source: BackupSource;
  readonly hasStore: boolean;
  /**
   * Whether the store is on a PersistentVolumeClaim. Like a member's claim, that claim can prevent the Job's pod from
   * starting.
   */
  readonly isStoreOnVolume?: boolean;
  /** Whether the Job has a scratch volume, whose claim can also prevent the pod from starting. */
  readonly hasScratch?: boolean;
  /** Why a Job could not hold the snapshot. */
  readonly spaceProblem?: JobProblem | undefined;
  readonly upload: JobOutcome;
}

/** The next action for an EtcdBackup. Every step is safe to repeat, even after a crash at any point. */
export type BackupStep =
  /** The backup cannot start yet. */
  | ({ readonly kind: "Wait" } & JobProblem)
  /** Record the snapshot's location in the status before anything can write there. */
  | { readonly kind: "RecordTarget"; readonly target: SnapshotTarget }
  | {
      readonly kind: "CreateJob";
      readonly key: string;
      readonly clusterUid: string;
      readonly clusterId: string;
      readonly endpoints: readonly string[];
      readonly allowWithoutQuorum: boolean;
      readonly claim?: string;
    }
  | { readonly kind: "Follow"; readonly progress?: JobProgress | undefined; readonly problem?: JobProblem }
  /** Delete the Job. If it succeeded but its result can no longer be read, the next Job reports the result again. */
  | { readonly kind: "DeleteJob" }
  /** Delete the Job without waiting for its pod. The Job then counts as lost, and is created again. */
  | { readonly kind: "AbandonJob" }
  | { readonly kind: "Repeat"; readonly message: string }
  /** The object is a copy of a finished backup. Give it the original's status. */
  | { readonly kind: "Recognize"; readonly status: EtcdBackupStatus }
  | { readonly kind: "Record"; readonly result: StoredBackup }
  | ({ readonly kind: "Fail" } & JobProblem)
  | { readonly kind: "None"; readonly retryMs?: number };

/** The storage key and the origin of a snapshot, which are recorded in the status before the snapshot is taken. */
export type SnapshotTarget = Required<Pick<EtcdBackupStatus, "key" | "clusterUID" | "clusterID" | "member">>;

/**
 * Chooses the next step for an EtcdBackup that is not being deleted, from its status and the state of its upload Job.
 */
export function backupStep(observation: BackupObservation): BackupStep {
  const { backup, upload } = observation;
  switch (backup.status?.phase) {
    case "Completed":
    case "Verified":
    case "Failed":
      return cleanUpJob(observation);
    case "Running":
    case "Pending":
    case undefined:
  }
  const status = backup.status?.phase === undefined ? recordedStatus(backup) : undefined;
  if (status) return { kind: "Recognize", status };
  const failure = backup.spec.fromVolume === true ? volumeFailure(observation) : undefined;
  if (failure) return { kind: "Fail", ...failure };
  // A pod that may still run must remain the only one on a member's volume.
  if (strandedOn(upload) !== undefined && backup.spec.fromVolume !== true) return { kind: "AbandonJob" };
  switch (upload.kind) {
    case "Missing":
      return backup.status?.phase === "Running" ? handleLostJob(observation) : startBackup(observation);
    case "Terminating":
      return { kind: "None" };
    case "Running":
      return { kind: "Follow", progress: upload.progress, ...(upload.problem && { problem: upload.problem }) };
    case "Succeeded": {
      const { result } = upload;
      const isUploadResult = result?.ok === true && result.command === "backup-upload";
      return isUploadResult ? { kind: "Record", result } : { kind: "DeleteJob" };
    }
    case "Failed":
      return { kind: "Fail", reason: upload.reason, message: upload.message };
  }
}

/**
 * Returns the reason to fail a backup that reads a member's volume, if there is one. Such a backup never waits for the
 * volume, because its Job could later block a member from using the claim.
 */
function volumeFailure({ source, upload, isStoreOnVolume, hasScratch }: BackupObservation): JobProblem | undefined {
  if (upload.kind === "Succeeded") return undefined;
  if (source.kind === "Unavailable") return { reason: source.reason, message: source.message };
  const isStuck = upload.kind === "Failed" && (upload.reason === "Unschedulable" || upload.reason === "JobNotStarted");
  return isStuck && isStoreOnVolume !== true && hasScratch !== true
    ? { reason: "VolumeUnreachable", message: upload.message }
    : undefined;
}

function startBackup({ backup, source, hasStore, spaceProblem }: BackupObservation): BackupStep {
  const { name, namespace } = backup.metadata;
  const { clusterRef, storeRef } = backup.spec;
  if (!hasStore) {
    const message = `EtcdBackupStore ${storeRef.name} does not exist in this namespace: create it to start the backup`;
    return { kind: "Wait", reason: "StoreNotFound", message };
  }
  if (source.kind === "Unavailable") {
    return { kind: "Wait", reason: source.reason, message: `the backup is waiting: ${source.message}` };
  }
  const { clusterUid, clusterId, member, endpoints, allowWithoutQuorum, claim } = source;
  const key = snapshotKey({ namespace, cluster: clusterRef.name, clusterUid, backup: name });
  const { status } = backup;
  // A cluster that was re-created under the same name is a different cluster.
  if (status?.key !== key || status.clusterUID !== clusterUid) {
    return { kind: "RecordTarget", target: { key, clusterUID: clusterUid, clusterID: clusterId, member } };
  }
  if (spaceProblem) return { kind: "Fail", ...spaceProblem };
  return {
    kind: "CreateJob",
    key,
    clusterUid,
    clusterId,
    endpoints,
    allowWithoutQuorum,
    ...(claim !== undefined && { claim }),
  };
}

/**
 * Re-creates a lost Job once. This is safe, because the second Job finds and reports any snapshot that the first one
 * stored.
 */
function handleLostJob({ backup }: BackupObservation): BackupStep {
  const isSecondLoss = findCondition(backup.status?.conditions, "Failed")?.reason === JOB_LOST;
  const message = `${describeJob(backup)} was deleted before its result could be read`;
  if (!isSecondLoss) return { kind: "Repeat", message: `${message}: re-creating it` };
  return {
    kind: "Fail",
    reason: JOB_LOST,
    message: `${message}, twice: find out what deletes the Job, then create another EtcdBackup`,
  };
}

/**
 * Chooses the step for a finished backup. Its Job is deleted at once if it is still active, reads a member's volume
 * or has a scratch volume, and otherwise when its TTL has passed.
 */
function cleanUpJob({ backup, upload, nowMs, hasScratch }: BackupObservation): BackupStep {
  const { phase, completedAt, conditions } = backup.status ?? {};
  if (upload.kind === "Missing" || upload.kind === "Terminating") return { kind: "None" };
  // A claim cannot be deleted while a pod that used it still exists.
  if (backup.spec.fromVolume === true || hasScratch === true) return { kind: "DeleteJob" };
  if (upload.kind === "Running" || (upload.kind === "Failed" && !upload.isTerminal)) return { kind: "DeleteJob" };
  if ("isHeldBySidecar" in upload) return { kind: "DeleteJob" };
  const failedAt = findCondition(conditions, "Failed")?.lastTransitionTime;
  const isFailed = phase === "Failed";
  const ttlMs = isFailed ? FAILED_JOB_TTL_MS : VERIFIED_JOB_TTL_MS;
  const remainingMs = Date.parse((isFailed ? failedAt : completedAt) ?? "") + ttlMs - nowMs;
  return remainingMs > 0 ? { kind: "None", retryMs: remainingMs } : { kind: "DeleteJob" };
}

function describeJob({ metadata: { name } }: EtcdBackup): string {
  return `the Job ${backupJobName(name, "upload")}`;
}

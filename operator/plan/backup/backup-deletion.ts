import { deletionPolicyOf } from "../../types/backup/deletion-policy.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import { FINALIZERS } from "../../types/names.ts";
import { ownsKey, sharesSnapshot } from "./backup-record.ts";
import { strandedOn, type JobOutcome } from "./job-outcome.ts";

/** How long to try deleting a stored snapshot before the finalizer is removed anyway. */
const STORED_LIMIT_MS = 3_600_000;
/**
 * The same limit for a backup whose status records no stored snapshot. This limit is shorter, because such a backup
 * probably leaves little behind in the store.
 */
const UNSTORED_LIMIT_MS = 600_000;
/**
 * How long to wait for a missing store, which may be about to be re-created. The limit is short because a namespace
 * deletion removes the stores first and then waits for the backups.
 */
const STORE_GONE_LIMIT_MS = 60_000;
/** The delay between a failed Job and the next attempt. */
const RETRY_MS = 60_000;
/** How often to check whether the time limit has passed. */
const POLL_MS = 30_000;

/** The observed state of an EtcdBackup that is being deleted. */
export interface DeletionObservation {
  readonly nowMs: number;
  readonly backup: EtcdBackup;
  readonly hasStore: boolean;
  /** Whether the backup was deleted with `--cascade=orphan`. */
  readonly isOrphaning?: boolean;
  readonly upload: JobOutcome;
  /** Whether a pod of the upload Job may still be writing. */
  readonly isUploading: boolean;
  readonly deletion: JobOutcome;
}

/** The next action for an EtcdBackup that is being deleted. */
export type DeletionStep =
  | { readonly kind: "None" }
  /** Remove the finalizer. If a snapshot may remain in the store, `leftBehind` gives the reason. */
  | { readonly kind: "Release"; readonly leftBehind?: string }
  | { readonly kind: "DeleteJob"; readonly purpose: "upload" | "delete" }
  /** Delete the Job that deletes the snapshot without waiting for its pod, so that another one is created. */
  | { readonly kind: "AbandonJob" }
  | { readonly kind: "CreateJob"; readonly key: string }
  | { readonly kind: "Wait"; readonly message: string; readonly retryMs: number };

/**
 * Chooses the next step for an EtcdBackup that is being deleted: stop the upload, then run a Job that deletes the
 * snapshot. The deletion never blocks forever. After a minute without the store, or at most an hour without success,
 * the finalizer is removed and the step reports what is left behind.
 */
export function deletionStep(observation: DeletionObservation): DeletionStep {
  const { backup, nowMs } = observation;
  const { finalizers = [], deletionTimestamp = "" } = backup.metadata;
  if (!finalizers.includes(FINALIZERS.backup)) return { kind: "None" };
  if (deletionPolicyOf(backup) !== "Delete" || backup.status?.key === undefined) return { kind: "Release" };
  if (observation.isOrphaning === true) return { kind: "Release" };
  if (sharesSnapshot(backup))
    return { kind: "Release", leftBehind: "this is a copy, and the original may still need it" };
  if (!ownsKey(backup, backup.status.key)) return { kind: "Release", leftBehind: "it belongs to another EtcdBackup" };
  const step = nextCleanupStep(observation, backup.status.key);
  const limitMs = deletionTimeoutMs(observation);
  const hasTimedOut = nowMs - Date.parse(deletionTimestamp) >= limitMs;
  if (!hasTimedOut || step.kind === "Release") return step;
  const cause = step.kind === "Wait" ? step.message : "the deletion timed out";
  return { kind: "Release", leftBehind: cause };
}

function deletionTimeoutMs({ backup, hasStore, deletion }: DeletionObservation): number {
  if (!hasStore && deletion.kind === "Missing") return STORE_GONE_LIMIT_MS;
  return backup.status?.sha256 === undefined ? UNSTORED_LIMIT_MS : STORED_LIMIT_MS;
}

function nextCleanupStep(
  { nowMs, backup, hasStore, upload, isUploading, deletion }: DeletionObservation,
  key: string,
): DeletionStep {
  if (upload.kind === "Terminating" || (upload.kind === "Missing" && isUploading))
    return { kind: "Wait", message: "stopping the upload", retryMs: POLL_MS };
  if (upload.kind !== "Missing") return { kind: "DeleteJob", purpose: "upload" };
  if (strandedOn(deletion) !== undefined) return { kind: "AbandonJob" };
  switch (deletion.kind) {
    case "Succeeded":
      return { kind: "Release" };
    case "Missing": {
      if (hasStore) return { kind: "CreateJob", key };
      const message = `cannot delete the snapshot: EtcdBackupStore ${backup.spec.storeRef.name} no longer exists`;
      return { kind: "Wait", message, retryMs: POLL_MS };
    }
    case "Terminating":
      return { kind: "Wait", message: "removing the Job that failed to delete the snapshot", retryMs: POLL_MS };
    case "Running": {
      const message = deletion.problem?.message ?? "a Job is deleting the snapshot";
      return { kind: "Wait", message, retryMs: POLL_MS };
    }
    case "Failed":
      if (nowMs - deletion.endedMs >= RETRY_MS) return { kind: "DeleteJob", purpose: "delete" };
      return { kind: "Wait", message: deletion.message, retryMs: RETRY_MS };
  }
}

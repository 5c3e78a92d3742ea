import { findCondition } from "../../types/condition.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { FinishedBackup } from "./retention.ts";

/**
 * Summarizes a finished EtcdBackup for the retention rules. Returns undefined if it is unfinished or already being
 * deleted.
 */
export function finishedBackup(backup: EtcdBackup, isInUse: boolean): FinishedBackup | undefined {
  const outcome = backupOutcome(backup);
  const { metadata, status } = backup;
  if (outcome === undefined || metadata.deletionTimestamp !== undefined) return undefined;
  const failedAt = findCondition(status?.conditions, "Failed")?.lastTransitionTime;
  const finishedAt = outcome === "Failed" ? failedAt : status?.completedAt;
  const endedMs = Date.parse(finishedAt ?? metadata.creationTimestamp ?? "");
  return { name: metadata.name, incarnation: backupIncarnation(backup), outcome, endedMs, isInUse };
}

/** Returns the final phase of a backup, or undefined if it has not finished. */
export function backupOutcome({ status }: EtcdBackup): FinishedBackup["outcome"] | undefined {
  switch (status?.phase) {
    case "Completed":
    case "Verified":
    case "Failed":
      return status.phase;
    case "Pending":
    case "Running":
    case undefined:
      return undefined;
  }
}

/**
 * Identifies the backup's incarnation by the EtcdCluster's UID and the cluster ID. An in-place restore keeps the UID,
 * but changes the cluster ID and the data.
 */
function backupIncarnation({ status }: EtcdBackup): string {
  return `${status?.clusterUID ?? ""}/${status?.clusterID ?? ""}`;
}

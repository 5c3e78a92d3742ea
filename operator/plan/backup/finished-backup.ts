import { findCondition } from "../../types/condition.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { FinishedBackup } from "./retention.ts";

/** Summarizes a finished EtcdBackup for the retention rules. Undefined if it is unfinished or already being deleted. */
export function finishedBackup(backup: EtcdBackup, isInUse: boolean): FinishedBackup | undefined {
  const outcome = backupOutcome(backup);
  const { metadata, status } = backup;
  if (outcome === undefined || metadata.deletionTimestamp !== undefined) return undefined;
  const failedAt = findCondition(status?.conditions, "Failed")?.lastTransitionTime;
  const finishedAt = outcome === "Failed" ? failedAt : status?.completedAt;
  const endedMs = Date.parse(finishedAt ?? metadata.creationTimestamp ?? "");
  return { name: metadata.name, incarnation: backupIncarnation(backup), outcome, endedMs, isInUse };
}

/** How a backup ended; undefined while it has not. */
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

/** A cluster's UID, and its cluster id: a restore into the same EtcdCluster begins another one, and other data. */
function backupIncarnation({ status }: EtcdBackup): string {
  return `${status?.clusterUID ?? ""}/${status?.clusterID ?? ""}`;
}

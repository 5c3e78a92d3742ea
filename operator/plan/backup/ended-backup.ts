import { findCondition } from "../../types/condition.ts";
import type { EtcdBackup } from "../../types/etcd-backup.ts";
import type { EndedBackup } from "./retention.ts";

/** Summarizes a finished EtcdBackup for the retention rules. Undefined if it is unfinished or already being deleted. */
export function endedBackup(backup: EtcdBackup, isInUse: boolean): EndedBackup | undefined {
  const outcome = outcomeOf(backup);
  const { metadata, status } = backup;
  if (outcome === undefined || metadata.deletionTimestamp !== undefined) return undefined;
  const failedAt = findCondition(status?.conditions, "Failed")?.lastTransitionTime;
  const ended = outcome === "Failed" ? failedAt : status?.completedAt;
  const endedMs = Date.parse(ended ?? metadata.creationTimestamp ?? "");
  return { name: metadata.name, life: lifeOf(backup), outcome, endedMs, isInUse };
}

/** How a backup ended; undefined while it has not. */
export function outcomeOf({ status }: EtcdBackup): EndedBackup["outcome"] | undefined {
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
function lifeOf({ status }: EtcdBackup): string {
  return `${status?.clusterUID ?? ""}/${status?.clusterID ?? ""}`;
}

import { findCondition } from "../../types/condition.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS } from "../../types/names.ts";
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

/**
 * Returns a function that tells what a backup is to a schedule's current cluster. An adoption changes the UID and keeps
 * the cluster ID, and a restore in place does the reverse. An external etcd is known only by its newest backup.
 */
export function backupStanding(
  { spec }: EtcdBackupSchedule,
  cluster: EtcdCluster | undefined,
  backups: readonly EtcdBackup[],
): (backup: EtcdBackup) => Pick<FinishedBackup, "isOfLostCluster" | "archiveBase"> {
  const newest = backups.findLast(({ status }) => status?.completedAt !== undefined);
  const [uid, clusterId] = spec.external
    ? [undefined, newest?.status?.clusterID]
    : [cluster?.metadata.uid, cluster?.status?.clusterID];
  return ({ metadata, spec: { storeRef }, status }) => {
    const isSameObject = uid !== undefined && status?.clusterUID === uid;
    if (!isSameObject && (clusterId === undefined || status?.clusterID !== clusterId)) return { isOfLostCluster: true };
    if (!isSameObject || storeRef.name !== spec.storeRef.name) return {};
    return { archiveBase: metadata.annotations?.[ANNOTATIONS.takenFor] === undefined ? "Scheduled" : "OutOfTurn" };
  };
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

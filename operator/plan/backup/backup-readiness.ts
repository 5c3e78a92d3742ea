import { EXTERNAL_FOLDER } from "../../types/backup/backup-layout.ts";
import { findCondition, type ConditionUpdate } from "../../types/condition.ts";
import type { ClusterReason } from "../../types/cluster/condition-reason.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import { hasReplacedData } from "../../types/backup/replaced-data.ts";
import type { EtcdClusterStatus } from "../../types/cluster/etcd-cluster-status.ts";

/** The newest successful backup, as recorded in `status.lastBackup`. */
export type LastBackup = NonNullable<EtcdClusterStatus["lastBackup"]>;

/** The observed backups and backup schedules of a cluster. */
export interface ClusterBackups {
  /** Distinguishes this cluster's backups from those of an earlier cluster with the same name. */
  readonly clusterUid: string;
  /** All backups that refer to the cluster by name, in any phase. */
  readonly backups: readonly EtcdBackup[];
  readonly schedules: readonly EtcdBackupSchedule[];
  /** The current `status.lastBackup`. A snapshot may still exist after its EtcdBackup is deleted. */
  readonly lastBackup: LastBackup | undefined;
}

/** The part of a cluster's status that describes its backups. */
export interface BackupReadiness {
  readonly condition: ConditionUpdate<"BackupReady"> & { readonly reason: ClusterReason };
  readonly lastBackup: LastBackup | undefined;
}

/**
 * Computes a cluster's BackupReady condition and `status.lastBackup` from the outcome of its latest backup. A running
 * backup that cannot reach its store also counts as a failure. The condition says nothing about the health of the
 * cluster, which serves without backups.
 */
export function backupReadiness({ clusterUid, backups, schedules, lastBackup }: ClusterBackups): BackupReadiness {
  // Ignore backups built from the archive: they have a recent date but old data, and they fail if their target is
  // wrong. A backup of replaced data protects no current write, and its procedure reports its failure.
  const replaced = new Set(backups.filter(hasReplacedData).map(({ metadata }) => metadata.name));
  const ownBackups = backups.filter(
    ({ metadata, spec, status }) =>
      !spec.fromArchive &&
      !replaced.has(metadata.name) &&
      (spec.external ? EXTERNAL_FOLDER : (status?.clusterUID ?? clusterUid)) === clusterUid,
  );
  const success = newest(ownBackups.flatMap(asSuccess));
  const failure = newest(ownBackups.flatMap(asFailure));
  const last = laterBackup(success?.lastBackup, replaced.has(lastBackup?.name ?? "") ? undefined : lastBackup);
  if (failure && !(last && Date.parse(last.time) > failure.atMs)) {
    return { condition: notReady(failure.reason, failure.message), lastBackup: last };
  }
  if (!last) return { condition: notReady("NoBackupYet", noBackupMessage(schedules)), lastBackup: undefined };
  const message = `${last.name} holds revision ${String(last.revision)} and completed at ${last.time}`;
  return { condition: { type: "BackupReady", status: "True", reason: "BackupSucceeded", message }, lastBackup: last };
}

function notReady(reason: ClusterReason, message: string): BackupReadiness["condition"] {
  return { type: "BackupReady", status: "False", reason, message };
}

function noBackupMessage(schedules: readonly EtcdBackupSchedule[]): string {
  const prefix = "no backup has been taken yet";
  const unreadySchedule = schedules.find(
    ({ status }) => findCondition(status?.conditions, "Ready")?.status === "False",
  );
  if (unreadySchedule) {
    const { message = "" } = findCondition(unreadySchedule.status?.conditions, "Ready") ?? {};
    return `${prefix}; EtcdBackupSchedule ${unreadySchedule.metadata.name}: ${message}`;
  }
  const [next] = schedules
    .flatMap(({ metadata: { name }, status }) =>
      status?.nextScheduleTime === undefined ? [] : [{ name, time: status.nextScheduleTime }],
    )
    .toSorted((a, b) => Date.parse(a.time) - Date.parse(b.time));
  if (next) return `${prefix}; EtcdBackupSchedule ${next.name} takes the first one at ${next.time}`;
  return `${prefix}: create an EtcdBackupSchedule or an EtcdBackup`;
}

/**
 * Returns the backup if it counts as a success. A backup that was read from a member's volume does not count, because
 * the member may have stopped long before the backup was taken.
 */
function asSuccess({
  metadata: { name },
  spec,
  status,
}: EtcdBackup): readonly { atMs: number; lastBackup: LastBackup }[] {
  const { phase, completedAt, revision } = status ?? {};
  if (spec.fromVolume === true) return [];
  if ((phase !== "Completed" && phase !== "Verified") || completedAt === undefined || revision === undefined) return [];
  return [{ atMs: Date.parse(completedAt), lastBackup: { name, revision, time: completedAt } }];
}

interface Failure {
  readonly atMs: number;
  readonly reason: ClusterReason;
  readonly message: string;
}

function asFailure({ metadata: { name }, status }: EtcdBackup): readonly Failure[] {
  const failed = findCondition(status?.conditions, "Failed");
  if (!failed) return [];
  const { reason, message, lastTransitionTime } = failed;
  if (status?.phase === "Failed" && failed.status === "True")
    return [
      { atMs: Date.parse(lastTransitionTime), reason: toClusterReason(reason), message: `${name} failed: ${message}` },
    ];
  if (status?.phase !== "Running" || toClusterReason(reason) === "BackupFailed") return [];
  return [{ atMs: Infinity, reason: toClusterReason(reason), message: `${name} is being retried: ${message}` }];
}

function toClusterReason(reason: string): ClusterReason {
  return reason === "StoreUnreachable" || reason === "StoreRefused" ? reason : "BackupFailed";
}

function laterBackup(left: LastBackup | undefined, right: LastBackup | undefined): LastBackup | undefined {
  if (!left || !right) return left ?? right;
  return Date.parse(right.time) > Date.parse(left.time) ? right : left;
}

function newest<T extends { readonly atMs: number }>(items: readonly T[]): T | undefined {
  return items.toSorted((a, b) => b.atMs - a.atMs)[0];
}

import { parseSnapshotKey } from "../../types/backup/backup-layout.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdRestore } from "../../types/restore/etcd-restore.ts";
import type { UsedRevisions } from "../../types/restore/seed-snapshot.ts";

/** The objects in the namespace of a cluster that is being restored. */
export interface RevisionRecords {
  readonly clusters: readonly EtcdCluster[];
  readonly backups: readonly EtcdBackup[];
  readonly schedules: readonly EtcdBackupSchedule[];
  readonly restores: readonly EtcdRestore[];
}

/**
 * Collects the revisions of every cluster whose clients may come to a restored one: those that have had its name or the
 * original's, and those that were restored from the same original. The snapshot may be older than any of their jumps.
 */
export function usedRevisions({ metadata }: EtcdCluster, key: string, records: RevisionRecords): UsedRevisions {
  const { clusters, backups, schedules, restores } = records;
  const original = parseSnapshotKey(key);
  const hasSameOriginal = (other: string | undefined): boolean =>
    other === key || (original !== undefined && parseSnapshotKey(other ?? "")?.cluster === original.cluster);
  const names = new Set([
    metadata.name,
    ...(original ? [original.cluster] : []),
    ...clusters.filter(({ spec }) => hasSameOriginal(spec.bootstrap?.restore?.key)).map((other) => other.metadata.name),
    ...restores.filter(({ status }) => hasSameOriginal(status?.snapshot?.key)).map(({ spec }) => spec.clusterName),
  ]);
  const isRelated = ({ spec }: EtcdBackup | EtcdBackupSchedule): boolean => names.has(spec.clusterRef.name);
  const revisions = [
    ...clusters.filter((other) => names.has(other.metadata.name)).map(({ status }) => status?.highestRevision),
    ...restores.filter(({ spec }) => names.has(spec.clusterName)).map(({ status }) => status?.restoredRevision),
    ...backups.filter(isRelated).map(({ status }) => status?.sourceRevision ?? status?.revision),
    ...schedules.filter(isRelated).map(({ status }) => status?.archive?.revision),
  ];
  // The key of a snapshot that was rebuilt from the archive does not have the original's namespace.
  const namespace = backups.find(({ status }) => status?.key === key)?.spec.fromArchive?.namespace;
  const stored = [
    ...[...names].map((name) => `${metadata.namespace}/${name}`),
    ...(original ? [`${namespace ?? original.namespace}/${original.cluster}`] : []),
  ];
  return {
    highest: revisions.reduce<number>((highest, revision) => Math.max(highest, revision ?? 0), 0),
    clusters: [...new Set(stored)].toSorted(),
  };
}

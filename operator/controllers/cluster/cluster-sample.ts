import type { ClusterSample } from "../../observability/cluster-metrics.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { backupSample } from "../backup/backup-sample.ts";

/** Converts a cluster's status into the values of its Prometheus metrics. `observedAtMs` is when it was observed. */
export function clusterSample(
  { spec, status }: EtcdCluster,
  observedAtMs: number,
  schedules: readonly EtcdBackupSchedule[],
): ClusterSample {
  const { readyReplicas = 0, voters, learners, lastBackup, tls, conditions = [], members = [] } = status ?? {};
  const { lagRevisions, lastSyncTime } = status?.partner ?? {};
  return {
    observedAtSeconds: observedAtMs / 1000,
    desiredMembers: spec.replicas,
    readyMembers: readyReplicas,
    ...(voters !== undefined && { voters }),
    ...(learners !== undefined && { learners }),
    ...(lagRevisions !== undefined && { standbyLagRevisions: lagRevisions }),
    ...(lastSyncTime !== undefined && { standbySyncSeconds: Date.parse(lastSyncTime) / 1000 }),
    ...backupSample(lastBackup, schedules),
    ...(tls?.expiresAt !== undefined && { certificateExpirySeconds: Date.parse(tls.expiresAt) / 1000 }),
    conditions,
    members: members.map(({ name, role, healthy, healthUnknown, dbSizeBytes, dbSizeInUseBytes }) => ({
      name,
      ...(!healthUnknown && { isLeader: role === "Leader", isHealthy: healthy }),
      ...(dbSizeBytes !== undefined && { dbSizeBytes }),
      ...(dbSizeInUseBytes !== undefined && { dbSizeInUseBytes }),
    })),
  };
}

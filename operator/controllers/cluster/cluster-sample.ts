import type { ClusterSample } from "../../observability/cluster-metrics.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";

/** Converts a cluster's status into the values of its Prometheus metrics. `lookedAtMs` is when it was observed. */
export function clusterSample({ spec, status }: EtcdCluster, lookedAtMs: number): ClusterSample {
  const { readyReplicas = 0, voters, learners, lastBackup, tls, conditions = [], members = [] } = status ?? {};
  return {
    lookedAtSeconds: lookedAtMs / 1000,
    wantedMembers: spec.replicas,
    readyMembers: readyReplicas,
    ...(voters !== undefined && { voters }),
    ...(learners !== undefined && { learners }),
    ...(lastBackup && { lastBackupSeconds: Date.parse(lastBackup.time) / 1000 }),
    ...(tls?.expiresAt !== undefined && { certificateExpirySeconds: Date.parse(tls.expiresAt) / 1000 }),
    conditions: Object.fromEntries(conditions.map(({ type, status: value }) => [type, value])),
    members: members.map(({ name, role, dbSizeBytes, dbSizeInUseBytes }) => ({
      name,
      isLeader: role === "Leader",
      ...(dbSizeBytes !== undefined && { dbSizeBytes }),
      ...(dbSizeInUseBytes !== undefined && { dbSizeInUseBytes }),
    })),
  };
}

import type { ClusterSample } from "../../observability/cluster-metrics.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdBackupSchedule } from "../../types/etcd-backup-schedule.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";

const RESTORABLE = { True: 1, False: 0, Unknown: -1 } as const;

/** Converts a cluster's status into the values of its Prometheus metrics. `lookedAtMs` is when it was observed. */
export function clusterSample(
  { spec, status }: EtcdCluster,
  lookedAtMs: number,
  schedules: readonly EtcdBackupSchedule[],
): ClusterSample {
  const { readyReplicas = 0, voters, learners, lastBackup, tls, conditions = [], members = [] } = status ?? {};
  const created = schedules.flatMap(({ metadata }) => metadata.creationTimestamp ?? []).map((time) => Date.parse(time));
  const lags = schedules.flatMap((schedule) => schedule.status?.archive?.lagSeconds ?? []);
  const verdicts = schedules.flatMap(
    (schedule) => findCondition(schedule.status?.conditions, "Restorable")?.status ?? [],
  );
  const restorable = (["False", "Unknown", "True"] as const).find((verdict) => verdicts.includes(verdict));
  const rehearsed = schedules
    .flatMap((schedule) => schedule.status?.lastRehearsal?.time ?? [])
    .map((time) => Date.parse(time));
  return {
    lookedAtSeconds: lookedAtMs / 1000,
    wantedMembers: spec.replicas,
    readyMembers: readyReplicas,
    ...(voters !== undefined && { voters }),
    ...(learners !== undefined && { learners }),
    ...(lastBackup && { lastBackupSeconds: Date.parse(lastBackup.time) / 1000 }),
    ...(created.length > 0 && { scheduleCreatedSeconds: Math.min(...created) / 1000 }),
    ...(lags.length > 0 && { archiveLagSeconds: Math.max(...lags) }),
    ...(restorable && { restorable: RESTORABLE[restorable] }),
    ...(rehearsed.length > 0 && { lastRehearsalSeconds: Math.max(...rehearsed) / 1000 }),
    ...(tls?.expiresAt !== undefined && { certificateExpirySeconds: Date.parse(tls.expiresAt) / 1000 }),
    conditions,
    members: members.map(({ name, role, healthy, dbSizeBytes, dbSizeInUseBytes }) => ({
      name,
      isLeader: role === "Leader",
      isHealthy: healthy,
      ...(dbSizeBytes !== undefined && { dbSizeBytes }),
      ...(dbSizeInUseBytes !== undefined && { dbSizeInUseBytes }),
    })),
  };
}

import { keyText, parseKey } from "../../kube/object-key.ts";
import type { ClusterSample, LabelledSample } from "../../observability/cluster-metrics.ts";
import { backupReadiness, type LastBackup } from "../../plan/backup/backup-readiness.ts";
import { EXTERNAL_FOLDER } from "../../types/backup/backup-layout.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { BY_CLUSTER_REF } from "./backup-indexes.ts";

/**
 * Computes the metric values for a cluster's backups, its archive (the stored log of its changes) and its rehearsals
 * (test restores of a backup).
 */
export function backupSample(
  lastBackup: LastBackup | undefined,
  schedules: readonly EtcdBackupSchedule[],
): Omit<ClusterSample, "conditions" | "members"> {
  const creationTimesMs = schedules
    .flatMap(({ metadata }) => metadata.creationTimestamp ?? [])
    .map((time) => Date.parse(time));
  const lags = schedules.flatMap((schedule) => schedule.status?.archive?.lagSeconds ?? []);
  const statuses = schedules.flatMap(
    (schedule) => findCondition(schedule.status?.conditions, "Restorable")?.status ?? [],
  );
  const restorable = (["False", "Unknown", "True"] as const).find((status) => statuses.includes(status));
  const rehearsalTimesMs = schedules
    .flatMap((schedule) => schedule.status?.lastRehearsal?.time ?? [])
    .map((time) => Date.parse(time));
  return {
    ...(lastBackup && { lastBackupSeconds: Date.parse(lastBackup.time) / 1000 }),
    ...(creationTimesMs.length > 0 && { scheduleCreatedSeconds: Math.min(...creationTimesMs) / 1000 }),
    ...(lags.length > 0 && { archiveLagSeconds: Math.max(...lags) }),
    ...(restorable && { restorable }),
    ...(rehearsalTimesMs.length > 0 && { lastRehearsalSeconds: Math.max(...rehearsalTimesMs) / 1000 }),
  };
}

/**
 * Returns one metric sample for each external etcd that schedules back up, labeled with the name in their `clusterRef`.
 * A name that an EtcdCluster has is skipped, because that cluster reports its own series.
 */
export function externalSamples({ informers }: Pick<ControllerDependencies, "informers">): readonly LabelledSample[] {
  const external = informers.schedules.list().filter(({ spec }) => spec.external);
  const groups = Map.groupBy(external, ({ metadata: { namespace }, spec }) =>
    keyText({ namespace, name: spec.clusterRef.name }),
  );
  return [...groups]
    .filter(([key]) => !informers.clusters.get(key))
    .map(([key, schedules]) => {
      const backups = informers.backups.byIndex(BY_CLUSTER_REF, key);
      const inputs = { clusterUid: EXTERNAL_FOLDER, backups, schedules, lastBackup: undefined };
      const { condition, lastBackup } = backupReadiness(inputs);
      const { namespace, name } = parseKey(key);
      const sample = { ...backupSample(lastBackup, schedules), conditions: [condition], members: [] };
      return { labels: { namespace, cluster: name }, sample };
    });
}

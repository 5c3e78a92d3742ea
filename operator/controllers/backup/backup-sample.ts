import { keyText, parseKey } from "../../kube/object-key.ts";
import type { ClusterSample, LabelledSample } from "../../observability/cluster-metrics.ts";
import { backupReadiness, type LastBackup } from "../../plan/backup/backup-readiness.ts";
import { EXTERNAL_FOLDER } from "../../types/backup/backup-layout.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { BY_CLUSTER_REF } from "./backup-indexes.ts";
import { scheduleTimes } from "./schedule-times.ts";

/** How long a backup suffices if no schedule says otherwise. */
const DEFAULT_INTERVAL_MS = 24 * 3600 * 1000;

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
  const dueMs = backupDueMs(lastBackup, schedules);
  return {
    ...(dueMs !== undefined && { backupDueSeconds: dueMs / 1000 }),
    ...(lastBackup && { lastBackupSeconds: Date.parse(lastBackup.time) / 1000 }),
    ...(creationTimesMs.length > 0 && { scheduleCreatedSeconds: Math.min(...creationTimesMs) / 1000 }),
    ...(lags.length > 0 && { archiveLagSeconds: Math.max(...lags) }),
    ...(restorable && { restorable }),
    ...(rehearsalTimesMs.length > 0 && { lastRehearsalSeconds: Math.max(...rehearsalTimesMs) / 1000 }),
  };
}

/** Returns when the next backup is due. A schedule that is suspended or invalid must not silence the alert. */
function backupDueMs(lastBackup: LastBackup | undefined, schedules: readonly EtcdBackupSchedule[]): number | undefined {
  const lastMs = lastBackup && Date.parse(lastBackup.time);
  if (schedules.length === 0) return lastMs === undefined ? undefined : lastMs + DEFAULT_INTERVAL_MS;
  const dueTimesMs = schedules.map(({ metadata, spec }) => {
    const fromMs = Math.max(lastMs ?? 0, Date.parse(metadata.creationTimestamp ?? "") || 0);
    const times = scheduleTimes(spec, fromMs, fromMs);
    return times.kind === "Times" ? times.nextMs : fromMs + DEFAULT_INTERVAL_MS;
  });
  return Math.min(...dueTimesMs);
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

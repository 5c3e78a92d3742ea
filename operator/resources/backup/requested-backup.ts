import { timestamp } from "../../types/condition.ts";
import { EXACT_POLICY } from "../../types/backup/deletion-policy.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackupSpec } from "../../types/backup/etcd-backup.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ReplacementRecord } from "../../types/cluster/seeding-schema.ts";
import { API_VERSION } from "../../types/kind.ts";
import {
  ANNOTATIONS,
  FIELD_MANAGER,
  finalBackupName,
  LABELS,
  podName,
  scheduledBackupName,
  survivorBackupName,
  comparisonBackupName,
} from "../../types/names.ts";
import type { Labels } from "../kubernetes-objects.ts";
import { templateHash } from "../workload/template-hash.ts";

/** An EtcdBackup that the operator creates. */
export interface RequestedBackup {
  readonly apiVersion: typeof API_VERSION;
  readonly kind: "EtcdBackup";
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly labels: Labels;
    readonly annotations?: Labels;
  };
  readonly spec: EtcdBackupSpec;
}

/**
 * Builds the backup for one scheduled time. Its name is derived from the time, so that the backup is taken only once,
 * no matter which process creates it. It has no owner, so that backups remain when their schedule is deleted. Its snapshot
 * goes only if the retention policy deletes the backup.
 */
export function scheduledBackup({ metadata, spec }: EtcdBackupSchedule, timeMs: number): RequestedBackup {
  return {
    ...backupWithoutSpec(scheduledBackupName(metadata.name, timeMs), metadata.namespace, {
      labels: { [LABELS.cluster]: spec.clusterRef.name, [LABELS.schedule]: metadata.name },
      annotations: { ...EXACT_POLICY, [ANNOTATIONS.scheduledFor]: timestamp(timeMs) },
    }),
    spec: {
      clusterRef: spec.clusterRef,
      storeRef: spec.storeRef,
      ...(spec.external && { external: spec.external }),
      deletionPolicy: "Expire",
    },
  };
}

/**
 * Builds an unscheduled backup that a schedule's archive of changes needs. The retention policy counts it like any
 * other backup.
 */
export function unscheduledBackup(
  schedule: EtcdBackupSchedule,
  timeMs: number,
  annotations: Readonly<Record<string, string>>,
): RequestedBackup {
  const { metadata, ...backup } = scheduledBackup(schedule, timeMs);
  return { ...backup, metadata: { ...metadata, annotations: { ...EXACT_POLICY, ...annotations } } };
}

/**
 * Builds a backup of one volume of a cluster that is being deleted, or returns undefined if the spec names no store.
 * The snapshot of a `Final` backup is retained. A `Compare` backup only serves to compare the volumes, so its snapshot
 * is deleted together with the EtcdBackup.
 */
export function finalBackup(
  { metadata, spec }: EtcdCluster,
  ordinal: number,
  purpose: "Final" | "Compare",
): RequestedBackup | undefined {
  if (!spec.finalBackup) return undefined;
  const { name, namespace, uid } = metadata;
  const labels = { [LABELS.cluster]: name, [LABELS.clusterUid]: uid };
  const backupName = purpose === "Final" ? finalBackupName(name, uid) : comparisonBackupName(name, uid, ordinal);
  return {
    ...backupWithoutSpec(backupName, namespace, { labels }),
    spec: {
      clusterRef: { name },
      member: podName(name, ordinal),
      fromVolume: true,
      storeRef: spec.finalBackup.storeRef,
      deletionPolicy: purpose === "Final" ? "Retain" : "Delete",
    },
  };
}

/** The recovery or the restore in place that backups of replaced data belong to. */
export type SnapshotRequest = Omit<ReplacementRecord["request"], "startedAt">;

/**
 * Builds the backup of one member, or of its volume, whose data a request replaces. Returns undefined if the request has
 * no store. The snapshot remains until a user deletes it.
 */
export function survivorBackup(
  { metadata: { name, namespace, uid } }: EtcdCluster,
  { id: requestId, recoveryID, storeRef }: SnapshotRequest,
  ordinal: number,
  fromVolume: boolean,
): RequestedBackup | undefined {
  if (!storeRef) return undefined;
  const id = recoveryID ?? templateHash([requestId]).slice(0, 8);
  const backupName = survivorBackupName(
    name,
    id,
    ordinal,
    fromVolume,
    recoveryID === undefined ? "replaced" : "recovery",
  );
  const labels = { [LABELS.cluster]: name, [LABELS.clusterUid]: uid, [LABELS.replacedData]: "true" };
  const member = podName(name, ordinal);
  return {
    ...backupWithoutSpec(backupName, namespace, { labels }),
    spec: { clusterRef: { name }, member, ...(fromVolume && { fromVolume }), storeRef, deletionPolicy: "Retain" },
  };
}

/**
 * Builds the first backups of the cluster that a failover in place has started: one for each running schedule. Without a
 * schedule, one goes to the store of the last backup, or else to that of the final backup, and remains until a user
 * deletes it. Their names are fixed for this failover.
 */
export function failoverBackups(
  { metadata, spec, status }: EtcdCluster,
  schedules: readonly EtcdBackupSchedule[],
  lastStoreRef: EtcdBackupSpec["storeRef"] | undefined,
): readonly RequestedBackup[] {
  const { startedAt = "", recoveryID = "" } = status?.seeding?.request ?? {};
  const annotations = { [ANNOTATIONS.takenFor]: "a failover has started a new cluster" };
  const running = schedules.filter((schedule) => !schedule.spec.suspend && !schedule.spec.external);
  if (running.length > 0)
    return running.map((schedule) => unscheduledBackup(schedule, Date.parse(startedAt), annotations));
  const storeRef = lastStoreRef ?? spec.finalBackup?.storeRef;
  if (!storeRef) return [];
  const { name, namespace, uid } = metadata;
  const labels = { [LABELS.cluster]: name, [LABELS.clusterUid]: uid };
  const backup = backupWithoutSpec(survivorBackupName(name, recoveryID, 0), namespace, { labels, annotations });
  return [{ ...backup, spec: { clusterRef: { name }, storeRef, deletionPolicy: "Retain" } }];
}

function backupWithoutSpec(
  name: string,
  namespace: string,
  { labels, annotations }: { readonly labels: Labels; readonly annotations?: Labels },
): Omit<RequestedBackup, "spec"> {
  return {
    apiVersion: API_VERSION,
    kind: "EtcdBackup",
    metadata: {
      name,
      namespace,
      labels: { ...labels, [LABELS.managedBy]: FIELD_MANAGER },
      ...(annotations && { annotations }),
    },
  };
}

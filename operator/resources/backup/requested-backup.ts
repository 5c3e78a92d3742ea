import { timestamp } from "../../types/condition.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackupSpec } from "../../types/backup/etcd-backup.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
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
import { recoveryId } from "./recovery-id.ts";

/** An EtcdBackup that nobody wrote by hand. */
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
 * The backup that a schedule takes for one of its times. Its name follows from the time, so that it is taken once,
 * whoever creates it. It has no owner: backups stay when their schedule is deleted. When its retention deletes it, the
 * stored snapshot goes along.
 */
export function scheduledBackup({ metadata, spec }: EtcdBackupSchedule, timeMs: number): RequestedBackup {
  return {
    ...backupEnvelope(scheduledBackupName(metadata.name, timeMs), metadata.namespace, {
      labels: { [LABELS.cluster]: spec.clusterRef.name, [LABELS.schedule]: metadata.name },
      annotations: { [ANNOTATIONS.scheduledFor]: timestamp(timeMs) },
    }),
    spec: {
      clusterRef: spec.clusterRef,
      storeRef: spec.storeRef,
      ...(spec.external && { external: spec.external }),
      deletionPolicy: "Delete",
    },
  };
}

/** The backup that a schedule takes out of turn, because its archive needs one. It counts for the retention like any other. */
export function extraBackup(schedule: EtcdBackupSchedule, timeMs: number, cause: string): RequestedBackup {
  const { metadata, ...backup } = scheduledBackup(schedule, timeMs);
  return { ...backup, metadata: { ...metadata, annotations: { [ANNOTATIONS.takenFor]: cause } } };
}

/**
 * A backup of one volume of a cluster that is being deleted; undefined if its spec names no store. The final one outlives the
 * cluster. One that only serves to compare the volumes takes its snapshot along when it is deleted.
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
    ...backupEnvelope(backupName, namespace, { labels }),
    spec: {
      clusterRef: { name },
      member: podName(name, ordinal),
      fromVolume: true,
      storeRef: spec.finalBackup.storeRef,
      deletionPolicy: purpose === "Final" ? "Retain" : "Delete",
    },
  };
}

/** The backup of one survivor, or of its volume; undefined unless a recovery is asked for. It stays until a person deletes it. */
export function survivorBackup(cluster: EtcdCluster, ordinal: number, fromVolume = false): RequestedBackup | undefined {
  const { name, namespace, uid } = cluster.metadata;
  const { recovery } = cluster.spec;
  const id = recoveryId(cluster);
  if (!recovery || id === undefined) return undefined;
  const labels = { [LABELS.cluster]: name, [LABELS.clusterUid]: uid };
  const member = podName(name, ordinal);
  return {
    ...backupEnvelope(survivorBackupName(name, id, ordinal, fromVolume), namespace, { labels }),
    spec: {
      clusterRef: { name },
      member,
      ...(fromVolume && { fromVolume }),
      storeRef: recovery.storeRef,
      deletionPolicy: "Retain",
    },
  };
}

function backupEnvelope(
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

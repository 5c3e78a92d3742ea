import type { EtcdRestore, EtcdRestoreSpecInput } from "#/operator/types/restore/etcd-restore.ts";
import { ETCD_RESTORE_SPEC } from "#/operator/types/restore/etcd-restore.ts";
import type { EtcdBackupSchedule, EtcdBackupScheduleSpecInput } from "#/operator/types/backup/etcd-backup-schedule.ts";
import { ETCD_BACKUP_SCHEDULE_SPEC } from "#/operator/types/backup/etcd-backup-schedule.ts";
import type { EtcdBackup, EtcdBackupSpecInput } from "#/operator/types/backup/etcd-backup.ts";
import { ETCD_BACKUP_SPEC } from "#/operator/types/backup/etcd-backup.ts";
import type { EtcdBackupStore, EtcdBackupStoreSpecInput } from "#/operator/types/store/etcd-backup-store.ts";
import { ETCD_BACKUP_STORE_SPEC } from "#/operator/types/store/etcd-backup-store.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { ETCD_CLUSTER_SPEC } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { ETCD_USER_SPEC, type EtcdUser, type EtcdUserSpecInput } from "#/operator/types/user/etcd-user.ts";
import { API_VERSION } from "#/operator/types/kind.ts";
import { withDefaults } from "#/operator/types/schema/schema-defaults.ts";

/** Builds an EtcdCluster with the given spec and its defaults, as the API server returns it. */
export function etcdCluster(spec: EtcdClusterSpecInput = {}, name = "x"): EtcdCluster {
  return {
    apiVersion: API_VERSION,
    kind: "EtcdCluster",
    metadata: { name, namespace: "ns", uid: `uid-of-${name}`, generation: 1 },
    spec: withDefaults(ETCD_CLUSTER_SPEC, spec),
  };
}

/** A cluster spec without TLS, for tests in which certificates do not matter. Generating them is slow. */
export const PLAIN = { tls: { mode: "Disabled" } } as const satisfies EtcdClusterSpecInput;

/** Builds an EtcdBackup of cluster x to store s. */
export function etcdBackup(spec: Partial<EtcdBackupSpecInput> = {}, name = "b"): EtcdBackup {
  return {
    apiVersion: API_VERSION,
    kind: "EtcdBackup",
    metadata: { name, namespace: "ns", uid: `uid-of-${name}`, generation: 1 },
    spec: withDefaults(ETCD_BACKUP_SPEC, { clusterRef: { name: "x" }, storeRef: { name: "s" }, ...spec }),
  };
}

/** Builds an EtcdBackupStore. */
export function etcdBackupStore(spec: EtcdBackupStoreSpecInput, name = "s"): EtcdBackupStore {
  return {
    apiVersion: API_VERSION,
    kind: "EtcdBackupStore",
    metadata: { name, namespace: "ns", uid: `uid-of-${name}`, generation: 1 },
    spec: withDefaults(ETCD_BACKUP_STORE_SPEC, spec),
  };
}

/** The spec of a backup store in an S3 bucket. */
export const BUCKET: EtcdBackupStoreSpecInput = {
  s3: { bucket: "backups", prefix: "team", endpoint: "http://s3:7070", credentialsSecretRef: { name: "keys" } },
};
/** The spec of a backup store on a volume. */
export const VOLUME: EtcdBackupStoreSpecInput = { persistentVolumeClaim: { claimName: "backups", path: "etcd" } };

/** Builds an EtcdBackupSchedule that backs up cluster x to store s every hour. */
export function etcdBackupSchedule(spec: Partial<EtcdBackupScheduleSpecInput> = {}, name = "h"): EtcdBackupSchedule {
  return {
    apiVersion: API_VERSION,
    kind: "EtcdBackupSchedule",
    metadata: { name, namespace: "ns", uid: `uid-of-${name}`, generation: 1 },
    spec: withDefaults(ETCD_BACKUP_SCHEDULE_SPEC, {
      clusterRef: { name: "x" },
      storeRef: { name: "s" },
      schedule: "0 * * * *",
      ...spec,
    }),
  };
}

/** Builds an EtcdUser of cluster x. */
export function etcdUser(spec: Partial<EtcdUserSpecInput> = {}, name = "shop"): EtcdUser {
  return {
    apiVersion: API_VERSION,
    kind: "EtcdUser",
    metadata: { name, namespace: "ns", uid: `uid-of-${name}`, generation: 1 },
    spec: withDefaults(ETCD_USER_SPEC, { clusterRef: { name: "x" }, ...spec }),
  };
}

/** Builds an EtcdRestore of backup b into cluster y. */
export function etcdRestore(spec: Partial<EtcdRestoreSpecInput> = {}, name = "r"): EtcdRestore {
  return {
    apiVersion: API_VERSION,
    kind: "EtcdRestore",
    metadata: { name, namespace: "ns", uid: `uid-of-${name}`, generation: 1 },
    spec: withDefaults(ETCD_RESTORE_SPEC, { source: { backupRef: { name: "b" } }, clusterName: "y", ...spec }),
  };
}

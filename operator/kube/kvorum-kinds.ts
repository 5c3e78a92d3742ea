import { ETCD_BACKUP_SCHEDULE, type EtcdBackupSchedule } from "../types/backup/etcd-backup-schedule.ts";
import { ETCD_BACKUP_STORE, type EtcdBackupStore } from "../types/store/etcd-backup-store.ts";
import { ETCD_BACKUP, type EtcdBackup } from "../types/backup/etcd-backup.ts";
import { ETCD_CLUSTER, type EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { ETCD_RESTORE, type EtcdRestore } from "../types/restore/etcd-restore.ts";
import { ETCD_USER, type EtcdUser } from "../types/user/etcd-user.ts";
import { API_VERSION, type KindDefinition } from "../types/kind.ts";
import type { KubeObject } from "./kube-object.ts";
import { namespacedKind, type ResourceKind } from "./resource-kind.ts";

/** The kinds of Kvorum's custom resources. */
export const clusterKind: ResourceKind<EtcdCluster> = toResourceKind(ETCD_CLUSTER);
export const backupKind: ResourceKind<EtcdBackup> = toResourceKind(ETCD_BACKUP);
export const backupScheduleKind: ResourceKind<EtcdBackupSchedule> = toResourceKind(ETCD_BACKUP_SCHEDULE);
export const backupStoreKind: ResourceKind<EtcdBackupStore> = toResourceKind(ETCD_BACKUP_STORE);
export const restoreKind: ResourceKind<EtcdRestore> = toResourceKind(ETCD_RESTORE);
export const userKind: ResourceKind<EtcdUser> = toResourceKind(ETCD_USER);

function toResourceKind<T extends KubeObject>({ kind, plural }: KindDefinition): ResourceKind<T> {
  return namespacedKind<T>(API_VERSION, kind, plural);
}

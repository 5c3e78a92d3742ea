import type { KubeObject } from "../../kube/kube-object.ts";
import type { IndexFunction } from "../../kube/object-cache.ts";
import { keyText } from "../../kube/object-key.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { EtcdRestore } from "../../types/restore/etcd-restore.ts";
import { LABELS } from "../../types/names.ts";

/**
 * The informer index of the resources whose spec names a cluster, keyed by the cluster's `namespace/name`. The indexes
 * in this file let controllers find the backups, schedules, restores and Jobs that relate to an object.
 */
export const BY_CLUSTER_REF = "clusterRef";
/**
 * The index of the objects that refer to a backup (its Jobs, their pods, and restores), keyed by the backup's
 * `namespace/name`.
 */
export const BY_BACKUP = "backup";
/** The index of the backups that a schedule has created, keyed by the schedule's `namespace/name`. */
export const BY_SCHEDULE = "schedule";
/** The index of the resources whose spec names a store, keyed by the store's `namespace/name`. */
export const BY_STORE = "store";

/** The indexes for backup Jobs and their pods. */
export const JOB_INDEXES = { [BY_BACKUP]: byLabel(LABELS.backup) };

/** The indexes for EtcdBackups. */
export const BACKUP_INDEXES = {
  [BY_CLUSTER_REF]: byName<EtcdBackup>(({ spec }) => spec.clusterRef.name),
  [BY_STORE]: byName<EtcdBackup>(({ spec }) => spec.storeRef.name),
  [BY_SCHEDULE]: byLabel(LABELS.schedule),
};

/** The indexes for EtcdBackupSchedules. */
export const SCHEDULE_INDEXES = {
  [BY_CLUSTER_REF]: byName<EtcdBackupSchedule>(({ spec }) => spec.clusterRef.name),
  [BY_STORE]: byName<EtcdBackupSchedule>(({ spec }) => spec.storeRef.name),
};

/** The indexes for EtcdRestores. */
export const RESTORE_INDEXES = {
  [BY_CLUSTER_REF]: byName<EtcdRestore>(({ spec }) => spec.clusterName),
  [BY_BACKUP]: byName<EtcdRestore>(({ spec }) => spec.source.backupRef?.name),
  [BY_STORE]: byName<EtcdRestore>(({ spec }) => (spec.source.snapshot ?? spec.source.latest)?.storeRef.name),
};

function byLabel(label: string): IndexFunction<KubeObject> {
  return byName(({ metadata }) => metadata.labels?.[label]);
}

function byName<T extends KubeObject>(getName: (object: T) => string | undefined): IndexFunction<T> {
  return (object) => {
    const name = getName(object);
    return name === undefined ? [] : [keyText({ namespace: object.metadata.namespace ?? "", name })];
  };
}

import { keyOf, keyText } from "../../kube/object-key.ts";
import type { WorkQueue } from "../../kube/work-queue.ts";
import { backupOutcome } from "../../plan/backup/finished-backup.ts";
import { BY_BACKUP, BY_CLUSTER_REF, BY_SCHEDULE, BY_STORE } from "./backup-indexes.ts";
import { BY_CLUSTER, type Informers } from "../informers.ts";

/** The work queues that receive keys when backups, schedules, stores or restores change. */
export interface BackupQueues {
  readonly clusters: WorkQueue;
  readonly backups: WorkQueue;
  readonly schedules: WorkQueue;
  readonly restores: WorkQueue;
}

/** Connects the informers to the backup-related work queues, so that a change queues every resource that it affects. */
export function feedBackupQueues(informers: Informers, { clusters, backups, schedules, restores }: BackupQueues): void {
  const enqueueRestores = (index: string, key: string): void => {
    for (const restore of informers.restores.byIndex(index, key)) restores.add(keyOf(restore));
  };
  const enqueueDependents = (index: string, key: string): void => {
    for (const backup of informers.backups.byIndex(index, key))
      // A finished backup depends on its cluster and store only while it is being deleted.
      if (backupOutcome(backup) === undefined || backup.metadata.deletionTimestamp !== undefined)
        backups.add(keyOf(backup));
    for (const schedule of informers.schedules.byIndex(index, key)) schedules.add(keyOf(schedule));
    enqueueRestores(index, key);
  };
  informers.backups.onChange((key) => {
    backups.add(key);
    enqueueRestores(BY_BACKUP, key);
  });
  informers.backups.onIndexChange(BY_SCHEDULE, (key) => schedules.add(key));
  informers.backups.onIndexChange(BY_CLUSTER_REF, (key) => {
    clusters.add(key);
    enqueueRestores(BY_CLUSTER_REF, key);
  });
  informers.jobs.onIndexChange(BY_BACKUP, (key) => backups.add(key));
  informers.jobs.onIndexChange(BY_CLUSTER, (key) => {
    clusters.add(key);
    enqueueRestores(BY_CLUSTER_REF, key);
  });
  informers.pods.onIndexChange(BY_BACKUP, (key) => backups.add(key));
  informers.pods.onIndexChange(BY_CLUSTER, (key) => enqueueRestores(BY_CLUSTER_REF, key));
  informers.claims.onIndexChange(BY_CLUSTER, (key) => enqueueRestores(BY_CLUSTER_REF, key));
  informers.schedules.onChange((key) => schedules.add(key));
  informers.schedules.onIndexChange(BY_CLUSTER_REF, (key) => clusters.add(key));
  informers.restores.onChange((key) => restores.add(key));
  // Once a restore has finished reading a backup, the schedule's retention policy may delete that backup.
  const enqueueSchedules = (store: string): void => {
    for (const schedule of informers.schedules.byIndex(BY_STORE, store)) schedules.add(keyOf(schedule));
  };
  informers.restores.onIndexChange(BY_STORE, enqueueSchedules);
  informers.restores.onIndexChange(BY_BACKUP, (key) => {
    const backup = informers.backups.get(key);
    // A backup from the archive may have waited for its restore. See `requireConsent`.
    if (backup?.spec.fromArchive) backups.add(key);
    if (backup) enqueueSchedules(keyText({ namespace: backup.metadata.namespace, name: backup.spec.storeRef.name }));
  });
  // The cluster controller executes in-place restores.
  informers.restores.onIndexChange(BY_CLUSTER_REF, (key) => clusters.add(key));
  informers.clusters.onChange((key) => enqueueDependents(BY_CLUSTER_REF, key));
  informers.stores.onChange((key) => enqueueDependents(BY_STORE, key));
}

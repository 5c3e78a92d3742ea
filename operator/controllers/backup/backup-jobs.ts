import { deleteObject } from "../../kube/delete-object.ts";
import { jobKind } from "../../kube/kinds.ts";
import { keyOf, keyText } from "../../kube/object-key.ts";
import type { BackupTask } from "../../resources/jobs/backup-commands.ts";
import { backupJob } from "../../resources/backup/backup-job.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { BackupJobPurpose } from "../../types/names.ts";
import { BY_BACKUP } from "./backup-indexes.ts";
import { isJobOf, findBackupJob, findBackupStore, uploadJobSpace } from "./backup-observation.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { jobPlatform } from "../limit-rules.ts";
import { createJob } from "../create-job.ts";
import { snapshotJob } from "../../resources/jobs/snapshot-job.ts";

/** Creates a Job that works on an EtcdBackup's snapshot. If it was created before a crash, the existing Job is used. */
export async function createBackupJob(
  dependencies: ControllerDependencies,
  backup: EtcdBackup,
  task: BackupTask,
): Promise<void> {
  const { informers } = dependencies;
  const { namespace } = backup.metadata;
  const store = findBackupStore(dependencies, backup);
  if (!store) throw new Error(`EtcdBackupStore ${backup.spec.storeRef.name} no longer exists`);
  const cluster = informers.clusters.get(keyText({ namespace, name: backup.spec.clusterRef.name }));
  const isOnVolume = task.purpose === "upload" && task.claim !== undefined;
  const pod = isOnVolume ? informers.pods.get(keyText({ namespace, name: backup.spec.member ?? "" })) : undefined;
  const base = backupJob(
    { backup, store, task, ...(cluster && { cluster: cluster.spec }), node: pod?.spec?.nodeName },
    jobPlatform(dependencies, namespace),
  );
  const desired =
    task.purpose === "delete" ? base : snapshotJob(base, store, uploadJobSpace(dependencies, backup, store));
  // A restore to a point in time begins with a backup from the archive.
  const restores =
    task.purpose === "upload" && task.fromArchive ? informers.restores.byIndex(BY_BACKUP, keyOf(backup)) : [];
  const subject = { store, cluster: cluster?.spec, isForNewCluster: restores.some(({ spec }) => !spec.inPlace) };
  if (!(await createJob(dependencies, desired, subject, (job) => isJobOf(job, backup))))
    throw new Error(`a Job ${desired.metadata.name} already exists and does not belong to this backup: delete it`);
}

/** Deletes one of a backup's Jobs. Its pods are deleted first, so that none is still writing once the Job is gone. */
export async function deleteBackupJob(
  dependencies: ControllerDependencies,
  backup: EtcdBackup,
  purpose: BackupJobPurpose,
  propagation: "Foreground" | "Background" = "Foreground",
): Promise<void> {
  const job = findBackupJob(dependencies, backup, purpose);
  if (job) await deleteObject(dependencies.client, jobKind, job, "same-object", { propagation });
}

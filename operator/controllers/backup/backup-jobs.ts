import { deleteObject } from "../../kube/delete-object.ts";
import { jobKind } from "../../kube/kinds.ts";
import { keyText } from "../../kube/object-key.ts";
import type { BackupTask } from "../../resources/backup-commands.ts";
import { backupJob } from "../../resources/backup-job.ts";
import type { EtcdBackup } from "../../types/etcd-backup.ts";
import type { BackupJobPurpose } from "../../types/names.ts";
import { isJobOf, jobOf, storeOf } from "./backup-observation.ts";
import { certificateSecret } from "../tls/certificate-secret.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { createJob } from "../create-job.ts";

/** Creates a Job that works on an EtcdBackup's snapshot. If it was created before a crash, the existing Job is used. */
export async function createBackupJob(world: ControllerWorld, backup: EtcdBackup, task: BackupTask): Promise<void> {
  const { informers, platform } = world;
  const { namespace } = backup.metadata;
  const store = storeOf(world, backup);
  if (!store) throw new Error(`EtcdBackupStore ${backup.spec.storeRef.name} no longer exists`);
  const cluster = informers.clusters.get(keyText({ namespace, name: backup.spec.clusterRef.name }));
  const about = cluster && { cluster: cluster.spec, lacksCertificate: !certificateSecret(world, cluster, "Backup") };
  const wanted = backupJob({ backup, store, task, ...about }, platform);
  if (!(await createJob(world, wanted, (job) => isJobOf(job, backup))))
    throw new Error(`a Job ${wanted.metadata.name} already exists and does not belong to this backup: delete it`);
}

/** Deletes a Job of a backup; its pods end first, so that nothing writes any more when it is gone. */
export async function deleteBackupJob(
  world: ControllerWorld,
  backup: EtcdBackup,
  purpose: BackupJobPurpose,
): Promise<void> {
  const job = jobOf(world, backup, purpose);
  if (job) await deleteObject(world.client, jobKind, job, "same-object", { propagation: "Foreground" });
}

import type { BackupTask } from "#/operator/resources/jobs/backup-commands.ts";
import { backupJob } from "#/operator/resources/backup/backup-job.ts";
import type { Job } from "#/operator/resources/kubernetes-objects.ts";
import { restoreJob } from "#/operator/resources/restore/restore-job.ts";
import { sourceJob, type SourceTask } from "#/operator/resources/restore/source-job.ts";
import type { EtcdBackupStoreSpecInput } from "#/operator/types/store/etcd-backup-store.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { etcdBackup, etcdBackupStore, etcdCluster, etcdRestore } from "./operator-objects.ts";
import { PLATFORM } from "./operator-platform.ts";

const UPLOAD: BackupTask = {
  purpose: "upload",
  key: "k",
  endpoint: "https://x-1.x-peers.ns.svc:2379",
  backup: "b",
  backupUid: "b-uid",
  clusterUid: "u",
  clusterId: "c0de",
};

/** Builds one Job of each kind that the operator creates. */
export function everyJob(
  spec: EtcdBackupStoreSpecInput,
  clusterSpec: EtcdClusterSpecInput = {},
): Readonly<Record<BackupTask["purpose"] | SourceTask["purpose"] | "restore", Job>> {
  const [store, cluster] = [etcdBackupStore(spec), etcdCluster(clusterSpec)];
  const backup = (task: BackupTask) =>
    backupJob({ backup: etcdBackup(), store, task, cluster: cluster.spec }, PLATFORM);
  const source = (task: SourceTask) => sourceJob(etcdRestore(), { task, store, cluster: cluster.spec }, PLATFORM);
  return {
    upload: backup(UPLOAD),
    verify: backup({ purpose: "verify", key: "k" }),
    delete: backup({ purpose: "delete", key: "k" }),
    find: source({ purpose: "find" }),
    check: source({ purpose: "check", key: "k" }),
    restore: restoreJob(cluster, { store, key: "k" }, PLATFORM),
  };
}

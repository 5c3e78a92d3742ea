import { serviceKind, statefulSetKind } from "../../../kube/kinds.ts";
import { keyText } from "../../../kube/object-key.ts";
import type { Deletion, DeletionBackup } from "../../../plan/cluster/observation.ts";
import { findCondition } from "../../../types/condition.ts";
import type { EtcdBackup } from "../../../types/backup/etcd-backup.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { judgeSnapshot } from "../../../types/backup/snapshot-verdict.ts";
import {
  comparisonBackupName,
  finalBackupName,
  FINALIZERS,
  ordinalOfPod,
  peerServiceName,
  statefulSetName,
} from "../../../types/names.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { isOwnerless } from "../../own-object.ts";

/**
 * Observes a cluster's deletion: its policy and the progress of its final backup. Returns undefined if the cluster is
 * not being deleted.
 */
export async function observeClusterDeletion(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { claims }: Pick<ClusterObjects, "claims">,
): Promise<Deletion | undefined> {
  const { name, namespace, uid, deletionTimestamp } = cluster.metadata;
  if (deletionTimestamp === undefined) return undefined;
  const findBackup = (backupName: string): DeletionBackup | undefined => {
    const backup = dependencies.informers.backups.get(keyText({ namespace, name: backupName }));
    return backup && observedBackup(cluster, backup);
  };
  const finalBackup = findBackup(finalBackupName(name, uid));
  return {
    policy: cluster.spec.deletionPolicy,
    startedMs: Date.parse(deletionTimestamp),
    isOrphaning: await isOrphaning(dependencies, cluster),
    ...(cluster.metadata.finalizers?.includes(FINALIZERS.foreground) && { isForeground: true }),
    volumeBackups: claims.flatMap(({ ordinal }) => findBackup(comparisonBackupName(name, uid, ordinal)) ?? []),
    ...(finalBackup && { finalBackup }),
  };
}

/**
 * Checks whether the cluster is being deleted with `--cascade=orphan`. The garbage collector removes the dependents'
 * owner references and then the orphan finalizer, possibly before the operator observes that finalizer. The dependents
 * are read from the API server, because their caches may be older than the cached cluster.
 */
async function isOrphaning({ client }: ControllerDependencies, { metadata }: EtcdCluster): Promise<boolean> {
  const { name, namespace, finalizers = [] } = metadata;
  if (finalizers.includes(FINALIZERS.orphan)) return true;
  const dependents = await Promise.all([
    client.find(statefulSetKind, { namespace, name: statefulSetName(name) }),
    client.find(serviceKind, { namespace, name: peerServiceName(name) }),
  ]);
  return dependents.some((object) => object !== undefined && isOwnerless(name, object));
}

function observedBackup(cluster: EtcdCluster, backup: EtcdBackup): DeletionBackup {
  const { metadata, spec, status } = backup;
  return {
    name: metadata.name,
    ordinal: ordinalOfPod(cluster.metadata.name, spec.member ?? ""),
    createdMs: Date.parse(metadata.creationTimestamp ?? ""),
    terminating: metadata.deletionTimestamp !== undefined,
    raftTerm: status?.raftTerm ?? 0,
    raftIndex: status?.raftIndex ?? 0,
    message: status?.message ?? "it has not started",
    ...(status?.progress && { hasProgress: true }),
    ...backupState(cluster, backup),
  };
}

type BackupState = Pick<DeletionBackup, "state"> & { readonly message?: string };

function backupState(cluster: EtcdCluster, backup: EtcdBackup): BackupState {
  const { spec, status } = backup;
  const reason = findCondition(status?.conditions, "Failed")?.reason;
  if (spec.fromVolume !== true) return { state: "Failed", message: "it was requested while members accepted writes" };
  switch (status?.phase) {
    case "Verified":
      // A store written by an early release does not record its cluster ID, which then reads as "0".
      if (status.clusterID !== cluster.status?.clusterID && status.clusterID !== "0")
        return { state: "Unreadable", message: "the volume holds the data of another cluster" };
      if (status.raftIndex === undefined)
        return { state: "Failed", message: "its status has no raftIndex: upgrade the CustomResourceDefinitions" };
      return { state: judgeSnapshot(backup) };
    case "Failed":
      // The cause may also be a scratch volume or the store's. Skipping this member is safe either way, because the
      // final backup requires that the volumes that were read cover every write.
      if (reason === "Unschedulable" || reason === "JobNotStarted") return { state: "Unreadable" };
      return { state: judgeSnapshot(backup) };
    case "Completed":
    case "Running":
      return { state: reason === "FailedCreate" ? "Blocked" : "Pending" };
    case "Pending":
    case undefined:
      return { state: "Blocked" };
  }
}

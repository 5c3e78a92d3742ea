import { keyOf } from "../../../kube/object-key.ts";
import type { InPlaceRestore } from "../../../plan/cluster/observation.ts";
import { recoveryId } from "../../../resources/backup/recovery-id.ts";
import { incarnationAfterRestore, incarnationOf } from "../../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { ordinalOfPod } from "../../../types/names.ts";
import type { EtcdRestore } from "../../../types/restore/etcd-restore.ts";
import { BY_CLUSTER_REF } from "../../backup/backup-indexes.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { followsPartner } from "../../../types/cluster/partner-state.ts";

/**
 * Observes whether an in-place restore, which replaces the data of an existing cluster, is requested or in progress.
 * Returns undefined if neither is the case.
 */
export function observeInPlaceRestore(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
): InPlaceRestore | undefined {
  const { restoring } = cluster.status ?? {};
  const pending = pendingInPlaceRestore(dependencies, cluster);
  const isRequested = pending !== undefined;
  const isFromSurvivor = pending?.status?.snapshot?.member !== undefined;
  if (!restoring) return isRequested ? { isRequested, isFromSurvivor } : undefined;
  const restore = inPlaceRestores(dependencies, cluster).find(({ metadata }) => metadata.uid === restoring.restoreUID);
  const isAbandoned =
    restoring.recoveryID === undefined
      ? restore?.status?.phase === "Failed" || isDeleted(restore)
      : restoring.recoveryID !== recoveryId(cluster);
  const { formerClusterID: formerClusterId, promotes = "", keeps = "", compared = [] } = restoring;
  const [ordinal, keptOrdinal] = [promotes, keeps].map((pod) => ordinalOfPod(cluster.metadata.name, pod));
  const recoveryKind = followsPartner(cluster) ? "Failover" : "Recovery";
  const inProgress: InPlaceRestore["inProgress"] = {
    kind: restoring.recoveryID === undefined ? "Restore" : recoveryKind,
    isAbandoned,
    canRollBack: formerClusterId !== undefined,
    ...(formerClusterId !== undefined && { formerClusterId }),
    ...(ordinal !== undefined && {
      promotion: { ordinal, compared, ...(keptOrdinal !== undefined && { keptOrdinal }) },
    }),
  };
  return { isRequested, inProgress };
}

/** Returns the oldest in-place restore that is waiting for the cluster to start it. */
export function pendingInPlaceRestore(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
): EtcdRestore | undefined {
  return inPlaceRestores(dependencies, cluster)
    .filter((restore) => {
      const { metadata, status } = restore;
      const hasBegun = incarnationOf(cluster) === incarnationAfterRestore(cluster.metadata.uid, metadata.uid);
      const isResolved = status?.snapshot !== undefined && status.clusterUID === cluster.metadata.uid;
      const isFinished = status?.phase === "Completed" || status?.phase === "Failed";
      return isResolved && !isFinished && !hasBegun && !isDeleted(restore);
    })
    .toSorted((a, b) => (creationSortKey(a) < creationSortKey(b) ? -1 : 1))[0];
}

function isDeleted(restore: EtcdRestore | undefined): boolean {
  return restore === undefined || restore.metadata.deletionTimestamp !== undefined;
}

function creationSortKey({ metadata: { creationTimestamp = "", uid } }: EtcdRestore): string {
  return `${creationTimestamp} ${uid}`;
}

function inPlaceRestores({ informers }: ControllerDependencies, cluster: EtcdCluster): readonly EtcdRestore[] {
  return informers.restores.byIndex(BY_CLUSTER_REF, keyOf(cluster)).filter(({ spec }) => spec.inPlace);
}

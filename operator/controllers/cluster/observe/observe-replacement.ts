import { keyOf, keyText } from "../../../kube/object-key.ts";
import { overrideId, recoveryId } from "../../../resources/backup/recovery-id.ts";
import { incarnationAfterRestore, incarnationOf } from "../../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { ordinalOfPod } from "../../../types/names.ts";
import type { EtcdRestore } from "../../../types/restore/etcd-restore.ts";
import { BY_CLUSTER_REF } from "../../backup/backup-indexes.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { followsPartner } from "../../../types/cluster/partner-state.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import type { Observation } from "../../../plan/cluster/observation.ts";
import type { Recovery, Replacement } from "../../../plan/cluster/seeding/replacement.ts";
import type { Restoring } from "../../../types/cluster/etcd-cluster-status.ts";
import { imageProblem } from "../../image-format.ts";
import { isFromSurvivor } from "../../../plan/restore/restore-in-place.ts";
import { observeSnapshots, recoverySnapshotRequest, restoreSnapshotRequest } from "./observe-snapshots.ts";

/** Observes the replacement of the cluster's data that is in progress, and the requests for one. */
export function observeReplacement(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  objects: ClusterObjects,
): Pick<Observation, "replacement" | "restoreRequest" | "recovery"> {
  const { restoring } = cluster.status ?? {};
  const pending = pendingInPlaceRestore(dependencies, cluster);
  const recovery = observeRecovery(dependencies, cluster);
  return {
    ...(restoring && { replacement: replacementInProgress(dependencies, cluster, objects, restoring) }),
    ...(pending && {
      restoreRequest: {
        isFromSurvivor: isFromSurvivor(pending, cluster),
        discardsData: pending.spec.replacedData?.discard === true,
        snapshots: observeSnapshots(dependencies, cluster, restoreSnapshotRequest(pending)),
      },
    }),
    ...(recovery && { recovery }),
  };
}

/** A stored record may lack the seed's ordinal, which is then 0, and a restore's volumes, which are then all of them. */
function replacementInProgress(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { claims }: ClusterObjects,
  restoring: Restoring,
): Replacement {
  const {
    restoreUID,
    recoveryID,
    formerClusterID: formerClusterId,
    promotes = "",
    keeps = "",
    compared = [],
  } = restoring;
  const restore = inPlaceRestores(dependencies, cluster).find(({ metadata }) => metadata.uid === restoreUID);
  const [promoted, keptOrdinal] = [promotes, keeps].map((pod) => ordinalOfPod(cluster.metadata.name, pod));
  const ordinal = promoted ?? restoring.ordinal ?? (cluster.status?.seed ? 0 : undefined);
  const isRestore = recoveryID === undefined;
  return {
    cause: replacementCause(cluster, restoring),
    isAbandoned: isRestore
      ? restore?.status?.phase === "Failed" || isDeleted(restore)
      : recoveryID !== recoveryId(cluster) && recoveryID !== overrideId(cluster),
    ...(formerClusterId !== undefined && { formerClusterId }),
    ...(ordinal !== undefined && { ordinal }),
    volumes: restoring.volumes ?? (isRestore ? claims.map((claim) => claim.ordinal) : []),
    snapshots: observeSnapshots(dependencies, cluster, restoring),
    ...(promoted !== undefined && {
      promotion: { ordinal: promoted, compared, ...(keptOrdinal !== undefined && { keptOrdinal }) },
    }),
  };
}

/** Returns the recorded cause, or else the one that follows from the request and the site's role. */
function replacementCause(cluster: EtcdCluster, { recoveryID, formerClusterID }: Restoring): Replacement["cause"] {
  const { seeding, lastFailover } = cluster.status ?? {};
  if (seeding && seeding.cause !== "Create") return seeding.cause;
  if (recoveryID === undefined) return "Restore";
  return followsPartner(cluster) || (lastFailover && lastFailover.formerClusterID === formerClusterID)
    ? "Failover"
    : "Recovery";
}

function observeRecovery(dependencies: ControllerDependencies, cluster: EtcdCluster): Recovery | undefined {
  if (!cluster.spec.recovery) return undefined;
  const { member, insteadOf, storeRef } = cluster.spec.recovery;
  const request = recoverySnapshotRequest(cluster);
  const store =
    storeRef &&
    dependencies.informers.stores.get(keyText({ namespace: cluster.metadata.namespace, name: storeRef.name }));
  const problem = store && imageProblem(dependencies, cluster, store);
  return {
    ...(member !== undefined && { member }),
    ...(insteadOf !== undefined && { insteadOf }),
    isCurrent: request !== undefined,
    ...(!storeRef && { isInPlace: true }),
    ...(problem && { imageProblem: problem.message }),
    snapshots: observeSnapshots(dependencies, cluster, request),
  };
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

/** Returns the EtcdRestores that name this cluster for a restore in place, in any phase. */
export function inPlaceRestores(
  { informers }: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
): readonly EtcdRestore[] {
  return informers.restores.byIndex(BY_CLUSTER_REF, keyOf(cluster)).filter(({ spec }) => spec.inPlace);
}

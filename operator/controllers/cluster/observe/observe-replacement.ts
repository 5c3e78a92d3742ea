import { keyOf, keyText } from "../../../kube/object-key.ts";
import { overrideId, recoveryId } from "../../../resources/backup/recovery-id.ts";
import { incarnationAfterRestore, incarnationOf } from "../../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { EtcdRestore } from "../../../types/restore/etcd-restore.ts";
import { BY_CLUSTER_REF } from "../../backup/backup-indexes.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import type { Observation } from "../../../plan/cluster/observation.ts";
import type { Recovery } from "../../../plan/cluster/seeding/replacement.ts";
import type { SnapshotRequest } from "../../../resources/backup/requested-backup.ts";
import { imageProblem } from "../../image-format.ts";
import { isExpired, isFromSurvivor } from "../../../plan/restore/restore-in-place.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import { observeSavedData } from "./observe-saved-data.ts";
import { observeSnapshots, recoverySnapshotRequest, restoreSnapshotRequest } from "./observe-snapshots.ts";
import { replacementOf } from "../../../types/cluster/seeding-schema.ts";

/** Observes the seeding that is in progress, the requests for a replacement of the data, and what earlier ones have saved. */
export function observeReplacement(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  objects: ClusterObjects,
): Pick<Observation, "seeding" | "replacement" | "restoreRequest" | "recovery" | "savedData"> {
  const [seeding, record] = [cluster.status?.seeding, replacementOf(cluster.status)];
  const pending = pendingInPlaceRestore(dependencies, cluster);
  const recovery = observeRecovery(dependencies, cluster);
  return {
    ...(seeding && { seeding }),
    ...(record && {
      replacement: {
        ...record,
        isAbandoned: isAbandoned(dependencies, cluster, record.request),
        snapshots: observeSnapshots(dependencies, cluster, record.request),
      },
    }),
    ...(pending && {
      restoreRequest: {
        isFromSurvivor: isFromSurvivor(pending, cluster),
        discardsData: pending.spec.replacedData?.discard === true,
        snapshots: observeSnapshots(dependencies, cluster, restoreSnapshotRequest(pending)),
      },
    }),
    ...(recovery && { recovery }),
    savedData: observeSavedData(dependencies, cluster, objects),
  };
}

function isAbandoned(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { id, recoveryID }: SnapshotRequest,
): boolean {
  if (recoveryID !== undefined) return recoveryID !== recoveryId(cluster) && recoveryID !== overrideId(cluster);
  const restore = inPlaceRestores(dependencies, cluster).find(({ metadata }) => metadata.uid === id);
  return restore?.status?.phase === "Failed" || isDeleted(restore);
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
      return (
        isResolved &&
        !isFinished &&
        !hasBegun &&
        !isDeleted(restore) &&
        !isExpired(restore, dependencies.clock.unixMs())
      );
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

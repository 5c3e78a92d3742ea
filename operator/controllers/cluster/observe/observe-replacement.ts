import { keyOf } from "../../../kube/object-key.ts";
import type { Replacement } from "../../../plan/cluster/observation.ts";
import { recoveryId } from "../../../resources/recovery-id.ts";
import { lifeAfter, lifeOf } from "../../../types/cluster-life.ts";
import type { EtcdCluster } from "../../../types/etcd-cluster.ts";
import type { EtcdRestore } from "../../../types/etcd-restore.ts";
import { BY_CLUSTER_REF } from "../../backup/backup-indexes.ts";
import type { ControllerWorld } from "../../controller-world.ts";

/** Observes whether a restore in place is requested or in progress for the cluster. Undefined if it is neither. */
export function observeReplacement(world: ControllerWorld, cluster: EtcdCluster): Replacement | undefined {
  const { restoring } = cluster.status ?? {};
  const asking = askingRestore(world, cluster);
  const isAsked = asking !== undefined;
  const isOfSurvivor = asking?.status?.snapshot?.member !== undefined;
  if (!restoring) return isAsked ? { isAsked, isOfSurvivor } : undefined;
  const restore = restoresInto(world, cluster).find(({ metadata }) => metadata.uid === restoring.restoreUID);
  const isGivenUp =
    restoring.recoveryID === undefined
      ? restore?.status?.phase === "Failed" || isGoing(restore)
      : restoring.recoveryID !== recoveryId(cluster);
  return { isAsked, begun: { isGivenUp, hasWayBack: restoring.formerClusterID !== undefined } };
}

/** The restore in place that waits for the cluster to begin with it; the oldest of several. */
export function askingRestore(world: ControllerWorld, cluster: EtcdCluster): EtcdRestore | undefined {
  return restoresInto(world, cluster)
    .filter((restore) => {
      const { metadata, status } = restore;
      const isBegun = lifeOf(cluster) === lifeAfter(cluster.metadata.uid, metadata.uid);
      const isAsking = status?.snapshot !== undefined && status.clusterUID === cluster.metadata.uid;
      const isOver = status?.phase === "Completed" || status?.phase === "Failed";
      return isAsking && !isOver && !isBegun && !isGoing(restore);
    })
    .toSorted((a, b) => (ageKey(a) < ageKey(b) ? -1 : 1))[0];
}

function isGoing(restore: EtcdRestore | undefined): boolean {
  return restore === undefined || restore.metadata.deletionTimestamp !== undefined;
}

function ageKey({ metadata: { creationTimestamp = "", uid } }: EtcdRestore): string {
  return `${creationTimestamp} ${uid}`;
}

function restoresInto({ informers }: ControllerWorld, cluster: EtcdCluster): readonly EtcdRestore[] {
  return informers.restores.byIndex(BY_CLUSTER_REF, keyOf(cluster)).filter(({ spec }) => spec.inPlace);
}

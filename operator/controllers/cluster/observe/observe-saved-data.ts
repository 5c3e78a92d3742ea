import { keyOf } from "../../../kube/object-key.ts";
import type { SavedData } from "../../../plan/cluster/seeding/replacement.ts";
import type { EtcdBackup } from "../../../types/backup/etcd-backup.ts";
import { hasReplacedData } from "../../../types/backup/replaced-data.ts";
import { judgeSnapshot } from "../../../types/backup/snapshot-verdict.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { podName } from "../../../types/names.ts";
import { BY_CLUSTER_REF } from "../../backup/backup-indexes.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import type { ClusterObjects } from "../cluster-objects.ts";

/** Observes the backups that the status names for kept copies, and after the loss of all members' volumes. */
export function observeSavedData(
  { informers }: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
  { claims }: Pick<ClusterObjects, "claims">,
): SavedData {
  const backups = informers.backups
    .byIndex(BY_CLUSTER_REF, keyOf(cluster))
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .toSorted((a, b) => createdMs(a) - createdMs(b));
  // Every replacement raises the revision, so the highest one is the latest data.
  const newest = backups
    .filter((backup) => backup.status?.clusterUID === cluster.metadata.uid && judgeSnapshot(backup) === "Whole")
    .toSorted((a, b) => summary(a).revision - summary(b).revision)
    .at(-1);
  const volumes = claims.flatMap(({ ordinal, claim }) => {
    const member = podName(cluster.metadata.name, ordinal);
    const last = backups.findLast(({ spec }) => spec.fromVolume && spec.member === member);
    return last && createdMs(last) >= createdMs(claim) ? { ordinal, state: judgeSnapshot(last), ...summary(last) } : [];
  });
  return { volumes, ...(newest && hasReplacedData(newest) && { replaced: summary(newest) }) };
}

function summary({ metadata, status }: EtcdBackup): NonNullable<SavedData["replaced"]> {
  return { name: metadata.name, revision: status?.revision ?? 0 };
}

function createdMs({ metadata }: { readonly metadata: { readonly creationTimestamp?: string } }): number {
  return Date.parse(metadata.creationTimestamp ?? "");
}

import { keyText } from "../../../kube/object-key.ts";
import type { Recovery, SurvivorBackup } from "../../../plan/cluster/observation.ts";
import { recoveryId } from "../../../resources/backup/recovery-id.ts";
import { survivorBackup } from "../../../resources/backup/requested-backup.ts";
import { findCondition } from "../../../types/condition.ts";
import type { EtcdBackup } from "../../../types/backup/etcd-backup.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { isUnreadableReason } from "../../../types/jobs/job-error-code.ts";
import { ordinalOfPod, podName } from "../../../types/names.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { imageProblem } from "../../image-format.ts";

/**
 * Observes the recovery that `spec.recovery` requests, and the progress of its backups. A recovery rebuilds a cluster
 * that has lost its quorum from a backup of one surviving member.
 */
export function observeRecovery(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { pods }: ClusterObjects,
): Recovery | undefined {
  const { recovery } = cluster.spec;
  if (!recovery) return undefined;
  // The survivor's backup still matters after its pod has stopped.
  const survivor = ordinalOfPod(cluster.metadata.name, recovery.member ?? "");
  const ordinals = new Set([...pods.map(({ ordinal }) => ordinal), ...(survivor === undefined ? [] : [survivor])]);
  const backups = [...ordinals].flatMap((ordinal) => {
    const backup = findSurvivorBackup(dependencies, cluster, ordinal);
    return backup ? [observedBackup(cluster, ordinal, backup)] : [];
  });
  const id = recoveryId(cluster);
  const { recoveryID, volumes: volumeOrdinals = [] } = cluster.status?.restoring ?? {};
  const volumes = (id !== undefined && recoveryID === id ? volumeOrdinals : []).map((ordinal) => {
    const backup = findSurvivorBackup(dependencies, cluster, ordinal, true);
    return { ordinal, backup: backup && observedBackup(cluster, ordinal, backup) };
  });
  const { namespace } = cluster.metadata;
  const store =
    recovery.storeRef && dependencies.informers.stores.get(keyText({ namespace, name: recovery.storeRef.name }));
  const problem = store && imageProblem(dependencies, cluster, store);
  return {
    member: recovery.member ?? "",
    isCurrent: id !== undefined,
    ...(!recovery.storeRef && { isInPlace: true }),
    ...(problem && { imageProblem: problem.message }),
    backups,
    volumes,
  };
}

/** Returns the EtcdBackup that the current recovery has requested for this member, or for its volume. */
export function findSurvivorBackup(
  { informers }: ControllerDependencies,
  cluster: EtcdCluster,
  ordinal: number,
  fromVolume = false,
): EtcdBackup | undefined {
  const desired = survivorBackup(cluster, ordinal, fromVolume);
  return desired && informers.backups.get(keyText(desired.metadata));
}

function observedBackup(cluster: EtcdCluster, ordinal: number, { metadata, spec, status }: EtcdBackup): SurvivorBackup {
  const { phase, key, revision = 0, raftIndex = 0, message = "it has not started" } = status ?? {};
  const isSource = key !== undefined && key === cluster.status?.restoring?.key;
  const base = { ordinal, name: metadata.name, revision, raftIndex, isSource };
  if (spec.member !== podName(cluster.metadata.name, ordinal))
    return { ...base, state: "Failed", message: "it is not a backup of that member" };
  if (phase === "Failed" && isUnreadableReason(findCondition(status?.conditions, "Failed")?.reason))
    return { ...base, state: "Unreadable", message };
  return { ...base, state: phase === "Verified" || phase === "Failed" ? phase : "Pending", message };
}

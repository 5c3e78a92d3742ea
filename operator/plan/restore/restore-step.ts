import { ANNOTATIONS } from "../../types/names.ts";
import { followRestore } from "./follow-restore.ts";
import { restoreInPlace } from "./restore-in-place.ts";
import { type RestoreObservation, type RestoreStep, sourceStep } from "./restore-progress.ts";
import { checkImage, checkJobFits } from "./restore-fit.ts";

/**
 * Chooses the next step for an EtcdRestore. Unless `spec.inPlace` is set, the restore modifies only a cluster that it
 * created itself.
 */
export function restoreStep(observation: RestoreObservation): RestoreStep {
  const { restore, cluster } = observation;
  const { status } = restore;
  if (status?.phase === "Completed" || status?.phase === "Failed") return { kind: "None" };
  if (status?.phase === undefined)
    return {
      kind: restore.spec.inPlace && observation.completedRestores.includes(restore.metadata.name) ? "Skip" : "Start",
    };
  if (restore.spec.inPlace) return restoreInPlace(observation);
  if (status.clusterUID !== undefined) return followCreatedCluster(observation, status.clusterUID);
  if (!cluster) return planClusterCreation(observation);
  if (cluster.metadata.annotations?.[ANNOTATIONS.restoreUid] === restore.metadata.uid)
    return followRestore(observation, cluster);
  const message = `EtcdCluster ${cluster.metadata.name} already exists and was not created by this restore, so nothing was changed. Create an EtcdRestore with another clusterName, or with inPlace: true to replace this cluster's data`;
  return { kind: "Fail", reason: "ClusterExists", message };
}

function planClusterCreation(observation: RestoreObservation): RestoreStep {
  const { restore, retainedClaims } = observation;
  const { spec, status } = restore;
  if (spec.template.replicas === 0) {
    const message =
      "spec.template.replicas is 0, but a restore needs at least one member: create an EtcdRestore with 1, 3 or 5 replicas";
    return { kind: "Fail", reason: "NoMembers", message };
  }
  if (retainedClaims.length > 0) {
    const message = `${retainedClaims.join(", ")}: retained from an earlier EtcdCluster ${spec.clusterName}, and left unchanged. Delete these PVCs if you do not need their data, or use another clusterName`;
    return { kind: "Fail", reason: "ClaimsExist", message };
  }
  const snapshot = status?.snapshot;
  if (!snapshot) return sourceStep(observation);
  const refusal = checkImage(observation) ?? checkJobFits(observation, "restore", snapshot);
  return refusal ?? { kind: "CreateCluster", snapshot };
}

function followCreatedCluster(observation: RestoreObservation, clusterUid: string): RestoreStep {
  const { cluster, restore } = observation;
  if (cluster?.metadata.uid === clusterUid && cluster.metadata.deletionTimestamp === undefined)
    return followRestore(observation, cluster);
  const message = `EtcdCluster ${restore.spec.clusterName} was deleted before the restore completed`;
  return { kind: "Fail", reason: "ClusterDeleted", message };
}

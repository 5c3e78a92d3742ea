import { ANNOTATIONS } from "../../types/names.ts";
import { followRestore } from "./follow-restore.ts";
import { restoreInPlace } from "./restore-in-place.ts";
import { type RestoreObservation, type RestoreStep, sourceStep } from "./restore-progress.ts";

/**
 * Chooses the next step for an EtcdRestore. Unless `spec.inPlace` is set, it touches only a cluster that it created.
 */
export function restoreStep(observation: RestoreObservation): RestoreStep {
  const { restore, cluster } = observation;
  const { status } = restore;
  if (status?.phase === "Completed" || status?.phase === "Failed") return { kind: "None" };
  if (status?.phase === undefined)
    return { kind: restore.spec.inPlace && observation.recorded.includes(restore.metadata.name) ? "Skip" : "Start" };
  if (restore.spec.inPlace) return restoreInPlace(observation);
  if (status.clusterUID !== undefined) return made(observation, status.clusterUID);
  if (!cluster) return toMake(observation);
  if (cluster.metadata.annotations?.[ANNOTATIONS.restoreUid] === restore.metadata.uid)
    return followRestore(observation, cluster);
  const message = `there is an EtcdCluster ${cluster.metadata.name} already, which this restore did not make: nothing was touched. Write an EtcdRestore with another clusterName, or with inPlace: true to give this cluster other data`;
  return { kind: "Fail", reason: "ClusterExists", message };
}

function toMake(observation: RestoreObservation): RestoreStep {
  const { restore, leftClaims } = observation;
  const { spec, status } = restore;
  if (spec.template.replicas === 0) {
    const message = "spec.template.replicas is 0: a cluster is restored into at least one member. Write 1, 3 or 5";
    return { kind: "Fail", reason: "NoMembers", message };
  }
  if (leftClaims.length > 0) {
    const message = `an earlier EtcdCluster ${spec.clusterName} has left ${leftClaims.join(", ")}, which are not touched: delete these claims if their data may go, or write another clusterName`;
    return { kind: "Fail", reason: "ClaimsExist", message };
  }
  return status?.snapshot ? { kind: "CreateCluster", snapshot: status.snapshot } : sourceStep(observation);
}

function made(observation: RestoreObservation, clusterUid: string): RestoreStep {
  const { cluster, restore } = observation;
  if (cluster?.metadata.uid === clusterUid && cluster.metadata.deletionTimestamp === undefined)
    return followRestore(observation, cluster);
  const message = `EtcdCluster ${restore.spec.clusterName} was deleted before the restore was complete`;
  return { kind: "Fail", reason: "ClusterDeleted", message };
}

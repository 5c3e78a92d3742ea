import { lifeAfter, lifeOf } from "../../types/cluster-life.ts";
import { isTrue } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { followRestore } from "./follow-restore.ts";
import { type RestoreObservation, type RestoreStep, sourceStep } from "./restore-progress.ts";
import type { RestoreSnapshot } from "./restore-source.ts";

/**
 * Chooses the next step for an EtcdRestore into an existing EtcdCluster. A Job first reads the whole snapshot, so that
 * the cluster never stops for a missing or damaged backup. The restore then asks the cluster to replace its data, and
 * the cluster's controller does the rest.
 */
export function restoreInPlace(observation: RestoreObservation): RestoreStep {
  const { restore, cluster } = observation;
  const { spec, status, metadata } = restore;
  const name = spec.clusterName;
  const known = status?.clusterUID;
  const isGoing = cluster?.metadata.deletionTimestamp !== undefined;
  const hasBegun = cluster !== undefined && lifeOf(cluster) === lifeAfter(cluster.metadata.uid, metadata.uid);
  // First, because a namespace restore may create this object before the EtcdCluster.
  if (!hasBegun && observation.recorded.includes(metadata.name)) return { kind: "Skip" };
  if (!cluster || isGoing || (known ?? cluster.metadata.uid) !== cluster.metadata.uid) return gone(name, known);
  if (hasBegun) return onceRecorded(observation, followRestore(observation, cluster));
  if (!status?.snapshot) return sourceStep(observation);
  const { snapshot } = status;
  if (snapshot.member !== undefined && isTrue(cluster.status?.conditions, "QuorumHealthy")) {
    const message = `${snapshot.key} was taken from ${snapshot.member} alone, and EtcdCluster ${name} has a quorum, so nothing was changed. To restore this snapshot anyway, create an EtcdRestore with source.snapshot`;
    return { kind: "Fail", reason: "QuorumReturned", message };
  }
  if (known === undefined) {
    const unchecked = checkFirst(observation, snapshot);
    if (unchecked) return unchecked;
  }
  const obstacle = obstacleOf(cluster);
  const message = `waiting for EtcdCluster ${name} to stop and restart from ${snapshot.key}`;
  return {
    kind: "Wait",
    phase: "Fetching",
    reason: obstacle === undefined ? "Stopping" : "ClusterNotReady",
    message: obstacle === undefined ? message : `${message}: ${obstacle}`,
    clusterUid: cluster.metadata.uid,
  };
}

/** A restore that completed without its record would run again if it were created anew. */
function onceRecorded({ restore, recorded }: RestoreObservation, step: RestoreStep): RestoreStep {
  if (step.kind !== "Complete" || recorded.includes(restore.metadata.name)) return step;
  const message = "waiting until the cluster has recorded this restore on its PVCs";
  return { ...step, kind: "Wait", phase: "Joining", reason: "Joining", message };
}

function checkFirst({ check }: RestoreObservation, snapshot: RestoreSnapshot): RestoreStep | undefined {
  const checking = `a Job is verifying ${snapshot.key} before the cluster stops`;
  switch (check.kind) {
    case "Missing":
      return { kind: "Check", snapshot };
    case "Terminating":
      return { kind: "Wait", phase: "Validating", reason: "CheckingBackup", message: checking };
    case "Running": {
      const { reason = "CheckingBackup", message = "" } = check.trouble ?? {};
      const words = check.trouble ? `${checking}, and is retrying: ${message}` : checking;
      return { kind: "Wait", phase: "Validating", reason, message: words };
    }
    case "Succeeded":
      return undefined;
    case "Failed":
      return { kind: "Fail", reason: check.reason, message: `${check.message}. Nothing was changed` };
  }
}

function gone(name: string, clusterUid: string | undefined): RestoreStep {
  if (clusterUid !== undefined)
    return {
      kind: "Fail",
      reason: "ClusterDeleted",
      message: `EtcdCluster ${name} was deleted before the restore completed`,
    };
  const message = `EtcdCluster ${name} does not exist: to create it, use an EtcdRestore without spec.inPlace`;
  return { kind: "Fail", reason: "ClusterNotFound", message };
}

/** What keeps the cluster from beginning with it. */
function obstacleOf({ spec, status }: EtcdCluster): string | undefined {
  if (spec.paused) return "the cluster is paused; set spec.paused to false";
  if (spec.replicas === 0) return "the cluster is hibernated; set spec.replicas above 0";
  if (status?.restoring) return "another restore into the cluster is in progress";
  return status?.clusterID === undefined ? "the cluster is not bootstrapped yet" : undefined;
}

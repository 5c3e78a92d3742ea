import { findCondition, isTrue } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { podName, restoreJobName } from "../../types/names.ts";
import { truncateMessage } from "../backup/status-message.ts";
import type { JobProblem } from "../backup/job-outcome.ts";
import type { RestoreObservation, RestoreProgress, RestoreStep } from "./restore-progress.ts";
import { restoredOrdinal } from "../../types/restore/seed-snapshot.ts";
import { canRollBack, replacementOf } from "../../types/cluster/seeding-schema.ts";

/**
 * How long to wait while the restore Job has a problem, such as a missing store, node or image. A running attempt is
 * allowed to finish.
 */
const RETRY_LIMIT_MS = 3_600_000;

/** Tracks an EtcdRestore after its cluster has begun restoring, and decides whether it waits, completes or fails. */
export function followRestore(observation: RestoreObservation, cluster: EtcdCluster): RestoreStep {
  const { restore, fetch } = observation;
  const { status, metadata } = cluster;
  const fetched = fetch.kind === "Restored" ? fetch.revision : undefined;
  const revision = fetched ?? restore.status?.restoredRevision ?? knownRevision(observation);
  const progress = {
    clusterUid: metadata.uid,
    ...(revision !== undefined && { restoredRevision: revision }),
  };
  if (status?.seeding?.failure) return fail(cluster, status.seeding.failure);
  if (status?.clusterID === undefined) return followSeed(observation, cluster, progress);
  if (isComplete(cluster)) return { kind: "Complete", ...progress };
  const readyMessage = `${String(status.readyReplicas ?? 0)} of ${String(cluster.spec.replicas)} members are ready`;
  const waiting = { kind: "Wait", phase: "Joining", ...progress } as const;
  const available = findCondition(status.conditions, "Available");
  if (available?.reason !== "NoSpace") {
    const message = `${metadata.name}: ${readyMessage}${progressSuffix(cluster)}`;
    const hasStartTime = findCondition(status.conditions, "Ready")?.reason === "LearnerCatchingUp";
    return { ...waiting, reason: "Joining", message, ...(hasStartTime && { hasStartTime }) };
  }
  const alarm = "the restore completes when the alarm NOSPACE is disarmed";
  return {
    ...waiting,
    reason: "NoSpace",
    message: `${metadata.name}: ${readyMessage}, and ${alarm}: ${available.message}`,
  };
}

/**
 * Returns the snapshot's revision as a fallback, because a claim that was replaced after the bootstrap has no record of
 * the restore.
 */
function knownRevision({ restore, cluster, fetch }: RestoreObservation): number | undefined {
  const isBootstrapped = cluster?.status?.clusterID !== undefined || fetch.kind === "Restored";
  // Only the Job knows how far the revision has jumped.
  const { inPlace, bumpRevision } = restore.spec;
  return isBootstrapped && !inPlace && bumpRevision === false ? restore.status?.snapshot?.revision : undefined;
}

/** Tracks the restore until the seed, which is the cluster's first member, has bootstrapped the cluster. */
function followSeed(
  { nowMs, fetch, restore }: RestoreObservation,
  cluster: EtcdCluster,
  progress: Pick<RestoreProgress, "clusterUid" | "restoredRevision">,
): RestoreStep {
  const { name } = cluster.metadata;
  const [seed, job] = [podName(name, restoredOrdinal(cluster)), restoreJobName(name)];
  const degraded = findCondition(cluster.status?.conditions, "Degraded");
  if (degraded?.status === "True" && degraded.reason === "ForeignVolume")
    return fail(cluster, { reason: "VolumeOccupied", message: degraded.message });
  switch (fetch.kind) {
    case "Failed":
      return fail(cluster, fetch);
    case "NotBegun": {
      const state = restore.spec.inPlace ? "is stopping" : "is being created";
      return fetching(
        `EtcdCluster ${name} ${state}; a Job will fetch the snapshot${progressSuffix(cluster)}`,
        progress,
      );
    }
    case "Running": {
      const { problem } = fetch;
      if (!problem)
        return {
          ...fetching(`the Job ${job} is restoring the snapshot to the volume of ${seed}`, progress),
          progress: fetch.progress,
        };
      const retrying = findCondition(restore.status?.conditions, "Retrying");
      if (!fetch.isRetrying && retrying && nowMs - Date.parse(retrying.lastTransitionTime) >= RETRY_LIMIT_MS)
        return fail(cluster, { ...problem, message: `still failing after an hour: ${problem.message}` });
      return {
        ...fetching(`the Job ${job} is retrying the snapshot download: ${problem.message}`, progress),
        reason: problem.reason,
        progress: fetch.progress,
      };
    }
    case "Restored":
      return {
        kind: "Wait",
        phase: "Seeding",
        reason: "Seeding",
        message: `${seed} has the restored data and will bootstrap the cluster${progressSuffix(cluster)}`,
        ...progress,
      };
  }
}

function fetching(
  message: string,
  progress: Pick<RestoreProgress, "clusterUid" | "restoredRevision">,
): { readonly kind: "Wait" } & RestoreProgress {
  return { kind: "Wait", phase: "Fetching", reason: "Fetching", message, ...progress };
}

/**
 * Fails the restore. The objects that it created are kept for diagnosis until a user deletes them. A cluster that still
 * has its previous data resumes with it.
 */
function fail({ metadata: { name }, status }: EtcdCluster, { reason, message }: JobProblem): RestoreStep {
  const advice = canRollBack(status?.seeding)
    ? `EtcdCluster ${name} resumes with its previous data`
    : replacementOf(status)
      ? `EtcdCluster ${name} has no previous data to roll back to: create another EtcdRestore with inPlace: true`
      : `EtcdCluster ${name} was created for this restore and has no data: delete it and its PVCs, then create another EtcdRestore`;
  return { kind: "Fail", reason, message: `${truncateMessage(message)}. ${advice}` };
}

function isComplete({ metadata, spec, status }: EtcdCluster): boolean {
  const isObserved = status?.observedGeneration === metadata.generation && !status?.seeding;
  const hasAllMembers = status?.voters === spec.replicas && status.readyReplicas === spec.replicas;
  return isObserved && hasAllMembers && !status.pendingAccess && isTrue(status.conditions, "Available");
}

/**
 * Returns the cluster's progress message in parentheses. If the cluster is not Ready, that condition has the cause,
 * even if the operator has no step left to take.
 */
function progressSuffix({ status }: EtcdCluster): string {
  const ready = findCondition(status?.conditions, "Ready");
  const condition = ready?.status === "False" ? ready : findCondition(status?.conditions, "Progressing");
  return condition ? ` (${condition.message})` : "";
}

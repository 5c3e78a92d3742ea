import { findCondition, isTrue } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { podName, restoreJobName } from "../../types/names.ts";
import { clipped } from "../backup/status-message.ts";
import type { JobTrouble } from "../backup/job-outcome.ts";
import type { RestoreObservation, RestoreProgress, RestoreStep } from "./restore-progress.ts";

/** So long a seed that is in trouble (no store, no node, no image) is waited for. A running attempt may finish. */
const TROUBLE_LIMIT_MS = 3_600_000;

/** Tracks an EtcdRestore after its cluster has begun restoring, and decides whether it waits, completes or fails. */
export function followRestore(observation: RestoreObservation, cluster: EtcdCluster): RestoreStep {
  const { restore, fetch } = observation;
  const { status, metadata } = cluster;
  const fetched = fetch.kind === "Restored" ? fetch.revision : undefined;
  const revision = fetched ?? restore.status?.restoredRevision ?? knownRevision(observation);
  const known = {
    clusterUid: metadata.uid,
    ...(revision !== undefined && { restoredRevision: revision }),
  };
  if (status?.clusterID === undefined) return founding(observation, cluster, known);
  if (isComplete(cluster)) return { kind: "Complete", ...known };
  const joined = `${String(status.readyReplicas ?? 0)} of ${String(cluster.spec.replicas)} members are ready`;
  const waiting = { kind: "Wait", phase: "Joining", ...known } as const;
  const available = findCondition(status.conditions, "Available");
  if (available?.reason !== "NoSpace")
    return { ...waiting, reason: "Joining", message: `${metadata.name}: ${joined}${progressOf(cluster)}` };
  const alarm = "the restore completes when the alarm NOSPACE is disarmed";
  return { ...waiting, reason: "NoSpace", message: `${metadata.name}: ${joined}, and ${alarm}: ${available.message}` };
}

/** A claim that was replaced after the cluster had begun no longer says what it was filled with. */
function knownRevision({ restore, cluster, fetch }: RestoreObservation): number | undefined {
  const isFounded = cluster?.status?.clusterID !== undefined || fetch.kind === "Restored";
  // In place, revisions go on above those of the former data.
  return isFounded && !restore.spec.inPlace ? restore.status?.snapshot?.revision : undefined;
}

function founding(
  { nowMs, fetch, restore }: RestoreObservation,
  cluster: EtcdCluster,
  known: Pick<RestoreProgress, "clusterUid" | "restoredRevision">,
): RestoreStep {
  const { name } = cluster.metadata;
  const [seed, job] = [podName(name, 0), restoreJobName(name)];
  const degraded = findCondition(cluster.status?.conditions, "Degraded");
  if (degraded?.status === "True" && degraded.reason === "ForeignVolume")
    return fail(cluster, { reason: "VolumeOccupied", message: degraded.message });
  switch (fetch.kind) {
    case "Failed":
      return fail(cluster, fetch);
    case "NotBegun": {
      const begun = cluster.status?.restoring ? "is stopping" : "is being created";
      return fetching(`EtcdCluster ${name} ${begun}; a Job will fetch the snapshot${progressOf(cluster)}`, known);
    }
    case "Running": {
      const { trouble } = fetch;
      if (!trouble) return fetching(`the Job ${job} is restoring the snapshot to the volume of ${seed}`, known);
      const retrying = findCondition(restore.status?.conditions, "Retrying");
      if (!fetch.isRetrying && retrying && nowMs - Date.parse(retrying.lastTransitionTime) >= TROUBLE_LIMIT_MS)
        return fail(cluster, { ...trouble, message: `still failing after an hour: ${trouble.message}` });
      return {
        ...fetching(`the Job ${job} is retrying the snapshot download: ${trouble.message}`, known),
        reason: trouble.reason,
      };
    }
    case "Restored":
      return {
        kind: "Wait",
        phase: "Seeding",
        reason: "Seeding",
        message: `${seed} has the restored data and will bootstrap the cluster${progressOf(cluster)}`,
        ...known,
      };
  }
}

function fetching(
  message: string,
  known: Pick<RestoreProgress, "clusterUid" | "restoredRevision">,
): { readonly kind: "Wait" } & RestoreProgress {
  return { kind: "Wait", phase: "Fetching", reason: "Fetching", message, ...known };
}

/** What was made stays, for whoever wants to see why; only a person deletes it. Where there were data before, they count again. */
function fail({ metadata: { name }, status }: EtcdCluster, { reason, message }: JobTrouble): RestoreStep {
  const isReturnable = status?.restoring?.formerClusterID !== undefined && !status.seed;
  const left = isReturnable
    ? `EtcdCluster ${name} resumes with its previous data`
    : status?.restoring
      ? `EtcdCluster ${name} has no previous data to roll back to: create another EtcdRestore with inPlace: true`
      : `EtcdCluster ${name} was created for this restore and has no data: delete it and its PVCs, then create another EtcdRestore`;
  return { kind: "Fail", reason, message: `${clipped(message)}. ${left}` };
}

function isComplete({ metadata, spec, status }: EtcdCluster): boolean {
  const isSeen = status?.observedGeneration === metadata.generation && status?.restoring === undefined;
  const isWhole = status?.voters === spec.replicas && status.readyReplicas === spec.replicas;
  return isSeen && isWhole && isTrue(status.conditions, "Available");
}

/** A cluster that is not Ready has the cause in that condition, even if the operator has no step left to take. */
function progressOf({ status }: EtcdCluster): string {
  const ready = findCondition(status?.conditions, "Ready");
  const telling = ready?.status === "False" ? ready : findCondition(status?.conditions, "Progressing");
  return telling ? ` (${telling.message})` : "";
}

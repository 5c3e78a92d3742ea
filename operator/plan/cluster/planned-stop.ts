import { stalledForMs } from "./member-progress.ts";
import type { Observation } from "./observation.ts";
import { fenceMessage } from "./partner/fence.ts";
import { memberReplicas } from "./storage/kept-copies.ts";

/** How long a member that the operator has stopped may make no progress in starting before that counts as a failure. */
const RESTART_LIMIT_MS = 120_000;

/** The operation for which the operator has taken the quorum away. */
export interface PlannedStop {
  readonly reason: "Hibernating" | "Deleting" | "RolloutInProgress" | "Fenced";
  readonly message: string;
}

/**
 * Explains a missing quorum that the operator has caused on purpose, and that is therefore not reported as a failure.
 * An outage that began earlier stays one, unless the site is fenced.
 */
export function plannedStop(observation: Observation): PlannedStop | undefined {
  const { cluster, statefulSet, recorded } = observation;
  const fence = fenceMessage(observation);
  if (fence !== undefined) return { reason: "Fenced", message: fence };
  if (recorded.quorumLostAt !== undefined) return undefined;
  if ((statefulSet?.replicas ?? 0) > 0) return plannedRestart(observation);
  if (cluster.deletion) return { reason: "Deleting", message: "the members stop, because the cluster is deleted" };
  return cluster.desired === 0 ? { reason: "Hibernating", message: "spec.replicas is 0: the members stop" } : undefined;
}

/** Checks whether the cluster has only just resumed, so that some of its members may still be starting. */
export function hasJustResumed(observation: Observation): boolean {
  const { operation } = observation.recorded;
  return (
    operation?.type === "Resume" && stalledForMs(observation, operation.startedMs, observation.pods) < RESTART_LIMIT_MS
  );
}

/** Checks whether the members of a hibernated cluster are about to start, or are still within their time to start. */
export function isResuming(observation: Observation): boolean {
  const { statefulSet, recorded } = observation;
  return recorded.quorumLostAt === undefined && (statefulSet?.replicas === 0 || hasJustResumed(observation));
}

/** Checks whether a rollout has restarted the pod, which is still within its time to start. */
export function isRestarting(observation: Observation, name: string): boolean {
  const { operation } = observation.recorded;
  if (operation?.type !== "Rollout" || operation.phase !== "DeletePod" || operation.target !== name) return false;
  const pod = observation.pods.find((candidate) => candidate.name === name);
  return stalledForMs(observation, operation.startedMs, [pod]) < RESTART_LIMIT_MS;
}

function plannedRestart(observation: Observation): PlannedStop | undefined {
  const { pods } = observation;
  const { operation } = observation.recorded;
  if (!operation || !isRestarting(observation, operation.target)) return undefined;
  const size = memberReplicas(observation) ?? 0;
  const others = pods.filter(({ name, process }) => name !== operation.target && "healthy" in process);
  if (size > 2 || others.length < size - 1) return undefined;
  const message = `${operation.target} is restarting, and a cluster of fewer than three members has no quorum meanwhile`;
  return { reason: "RolloutInProgress", message };
}

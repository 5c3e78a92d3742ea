import { RETRY_MS, wait } from "./make-decision.ts";
import type { Decision } from "./decision.ts";
import { unhealthyPodMessage, isHealthy, isOutOfReach, podAt } from "./member-pod.ts";
import { hasJustResumed } from "./planned-stop.ts";
import { type QuorateObservation, voters } from "./quorum.ts";
import { neededReplicas } from "./membership/replicas.ts";
import { stalledForMs } from "./member-progress.ts";
import { keptCopies, oldCopy } from "./storage/kept-copies.ts";
import type { Observation } from "./observation.ts";

/** How long the kubelet may take to mark a serving member's pod ready. After that, the pod counts as unhealthy. */
const READY_LIMIT_MS = 60_000;

/** Reports that the cluster is in its desired state. */
export function steadyState({ cluster }: Observation): Decision {
  return { step: { kind: "None" }, reason: "AsWanted", message: `${String(cluster.desired)} members, all healthy` };
}

/** Waits for unhealthy members, and for pods that are starting or stopping. */
export function awaitMembers(observation: QuorateObservation): Decision | undefined {
  const { pods, cluster, recorded } = observation;
  const [unhealthy, notReady] = voterProblems(observation);
  if (unhealthy.length > 0 && hasJustResumed(observation))
    return wait("Resuming", unhealthy.join("; "), RETRY_MS.pod, recorded.operation);
  if (unhealthy.length > 0) {
    const isOnlySilence = pods.filter(isOutOfReach).length >= unhealthy.length;
    return wait(isOnlySilence ? "MembersUnreachable" : "MemberUnhealthy", unhealthy.join("; "), RETRY_MS.pod);
  }
  if (notReady.length > 0) return wait("WaitingForPod", notReady.join("; "), RETRY_MS.pod);
  const leaving = pods.filter((pod) => pod.ordinal >= neededReplicas(observation));
  if (leaving.length > 0) {
    const stopping = `waiting for ${leaving.map((pod) => pod.name).join(", ")} to stop`;
    return wait("ScalingDown", stopping, RETRY_MS.pod, recorded.operation);
  }
  if (voters(observation).length < cluster.desired && keptCopies(observation).length > 0 && !oldCopy(observation)) {
    const cause = `the kept volumes leave room for only ${String(voters(observation).length)} members`;
    return wait("MembershipBlocked", `${cause}: release one, as the condition VolumesKept says`, RETRY_MS.manualFix);
  }
  return undefined;
}

/** Returns messages about the unhealthy voters, and about the healthy ones whose pods are not marked ready yet. */
function voterProblems(
  observation: QuorateObservation,
): readonly [unhealthy: readonly string[], notReady: readonly string[]] {
  const unhealthy: string[] = [];
  const notReady: string[] = [];
  for (const voter of voters(observation)) {
    const pod = podAt(observation, voter.ordinal);
    const isServing = isHealthy(observation, voter);
    if (voter.ordinal === undefined || (isServing && pod?.ready === true)) continue;
    const isBecomingReady =
      isServing && pod !== undefined && stalledForMs(observation, pod.sinceMs, [pod]) < READY_LIMIT_MS;
    (isBecomingReady ? notReady : unhealthy).push(unhealthyPodMessage(observation, voter.ordinal));
  }
  return [unhealthy, notReady];
}

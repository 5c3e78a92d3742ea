import { RETRY_MS, wait } from "./make-decision.ts";
import type { Decision } from "./decision.ts";
import { complaint, isHealthy, podAt } from "./member-pod.ts";
import { type Quorate, voters } from "./quorum.ts";
import { neededReplicas } from "./membership/replicas.ts";
import { waitForUpgradeTurn } from "./lifecycle/upgrade-turn.ts";

/** How long the kubelet may take to mark a serving member's pod ready. After that, the pod counts as unhealthy. */
const READY_LIMIT_MS = 60_000;

/**
 * The last rule, reached when no other rule has a step to take. It waits for unhealthy members, for pods that are
 * starting or stopping, or for this cluster's turn in an operator upgrade. Otherwise it reports the desired state.
 */
export function steadyState(observation: Quorate): Decision {
  const { pods, cluster, latched } = observation;
  const [sick, late] = troubles(observation);
  if (sick.length > 0) return wait("MemberUnhealthy", sick.join("; "), RETRY_MS.pod);
  if (late.length > 0) return wait("WaitingForPod", late.join("; "), RETRY_MS.pod);
  const leaving = pods.filter((pod) => pod.ordinal >= neededReplicas(observation));
  if (leaving.length > 0) {
    const stopping = `waiting for ${leaving.map((pod) => pod.name).join(", ")} to stop`;
    return wait("ScalingDown", stopping, RETRY_MS.pod, latched.operation);
  }
  const message = `${String(cluster.wanted)} members, all healthy`;
  return waitForUpgradeTurn(observation) ?? { step: { kind: "None" }, reason: "AsWanted", message };
}

/** Returns messages about the unhealthy voters, and about the healthy ones whose pods are not marked ready yet. */
function troubles(observation: Quorate): readonly [sick: readonly string[], late: readonly string[]] {
  const sick: string[] = [];
  const late: string[] = [];
  for (const voter of voters(observation)) {
    const pod = podAt(observation, voter.ordinal);
    const serves = isHealthy(observation, voter);
    if (voter.ordinal === undefined || (serves && pod?.ready === true)) continue;
    const isLate = serves && pod !== undefined && observation.nowMs - pod.sinceMs < READY_LIMIT_MS;
    (isLate ? late : sick).push(complaint(observation, voter.ordinal));
  }
  return [sick, late];
}

import { podName } from "../../../types/names.ts";
import { act, operationFor } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { maxCreatablePods } from "../objects.ts";
import type { QuorateObservation } from "../quorum.ts";

/**
 * How many replicas the StatefulSet needs: the desired size, or more if a member still has a higher ordinal. `grow` and
 * `shrink` scale the StatefulSet to this number.
 */
export function neededReplicas(observation: QuorateObservation): number {
  return Math.max(observation.cluster.desired, memberReplicas(observation));
}

function memberReplicas({ members }: QuorateObservation): number {
  return Math.max(0, ...members.map(({ ordinal }) => (ordinal === undefined ? 0 : ordinal + 1)));
}

/** A StatefulSet that is made anew never has too few for the members: it would stop their pods. */
function maxReplicas(observation: QuorateObservation): number {
  const { statefulSet } = observation;
  if (statefulSet) return statefulSet.firstUncertified ?? Infinity;
  return Math.max(memberReplicas(observation), maxCreatablePods(observation));
}

/**
 * More pods do no harm: whoever is not a member waits for leave. None is made before its certificate. What is in flight stays in
 * flight, as it is.
 */
export function grow(observation: QuorateObservation): Decision | undefined {
  const needed = Math.min(neededReplicas(observation), maxReplicas(observation));
  const replicas = observation.statefulSet?.replicas ?? 0;
  if (replicas >= needed) return undefined;
  const message = `scaling the StatefulSet from ${String(replicas)} to ${String(needed)} replicas`;
  const growing = operationFor(observation, "ScaleUp", podName(observation.cluster.name, replicas));
  const decision = act({ kind: "ScaleStatefulSet", replicas: needed }, "ScalingUp", message, growing);
  const inFlight = observation.recorded.operation;
  return inFlight ? { ...decision, operation: inFlight } : decision;
}

/**
 * What belongs to no member, beyond the wanted size, goes: first the claim, which from then on only waits for its pod,
 * then the pod. In this order a crash or a change of mind between the two leaves no data of a removed member behind.
 */
export function shrink(observation: QuorateObservation): Decision | undefined {
  const { claims, statefulSet } = observation;
  const needed = neededReplicas(observation);
  const [last] = claims
    .filter(({ isOwned, terminating, ordinal }) => isOwned && !terminating && ordinal >= needed)
    .toSorted((a, b) => b.ordinal - a.ordinal);
  if (last) {
    const name = podName(observation.cluster.name, last.ordinal);
    const leaving = operationFor(observation, "ScaleDown", name);
    const message = `deleting the PVC of ${name}, which is not a member`;
    return act({ kind: "DeleteClaim", ordinal: last.ordinal, uid: last.uid }, "ScalingDown", message, leaving);
  }
  if (!statefulSet || statefulSet.replicas <= needed) return undefined;
  const leaving = operationFor(observation, "ScaleDown", podName(observation.cluster.name, needed));
  const message = `scaling the StatefulSet from ${String(statefulSet.replicas)} to ${String(needed)} replicas`;
  return act({ kind: "ScaleStatefulSet", replicas: needed }, "ScalingDown", message, leaving);
}

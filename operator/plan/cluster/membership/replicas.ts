import { podName } from "../../../types/names.ts";
import { act, operation } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { possiblePods } from "../objects.ts";
import type { Quorate } from "../quorum.ts";

/**
 * How many replicas the StatefulSet needs: the desired size, or more if a member still has a higher ordinal. `grow` and
 * `shrink` scale the StatefulSet to this number.
 */
export function neededReplicas(observation: Quorate): number {
  return Math.max(observation.cluster.wanted, memberReplicas(observation));
}

function memberReplicas({ members }: Quorate): number {
  return Math.max(0, ...members.map(({ ordinal }) => (ordinal === undefined ? 0 : ordinal + 1)));
}

/** A StatefulSet that is made anew never has too few for the members: it would stop their pods. */
function mostReplicas(observation: Quorate): number {
  const { statefulSet } = observation;
  if (statefulSet) return statefulSet.firstUncertified ?? Infinity;
  return Math.max(memberReplicas(observation), possiblePods(observation));
}

/**
 * More pods do no harm: whoever is not a member waits for leave. None is made before its certificate. What is in flight stays in
 * flight, as it is.
 */
export function grow(observation: Quorate): Decision | undefined {
  const needed = Math.min(neededReplicas(observation), mostReplicas(observation));
  const replicas = observation.statefulSet?.replicas ?? 0;
  if (replicas >= needed) return undefined;
  const message = `scaling the StatefulSet from ${String(replicas)} to ${String(needed)} replicas`;
  const growing = operation(observation, "ScaleUp", podName(observation.cluster.name, replicas));
  const decision = act({ kind: "ScaleStatefulSet", replicas: needed }, "ScalingUp", message, growing);
  const inFlight = observation.latched.operation;
  return inFlight ? { ...decision, operation: inFlight } : decision;
}

/**
 * What belongs to no member, beyond the wanted size, goes: first the claim, which from then on only waits for its pod,
 * then the pod. In this order a crash or a change of mind between the two leaves no data of a removed member behind.
 */
export function shrink(observation: Quorate): Decision | undefined {
  const { claims, statefulSet } = observation;
  const needed = neededReplicas(observation);
  const [last] = claims
    .filter(({ isOurs, terminating, ordinal }) => isOurs && !terminating && ordinal >= needed)
    .toSorted((a, b) => b.ordinal - a.ordinal);
  if (last) {
    const name = podName(observation.cluster.name, last.ordinal);
    const leaving = operation(observation, "ScaleDown", name);
    const message = `deleting the PVC of ${name}, which is not a member`;
    return act({ kind: "DeleteClaim", ordinal: last.ordinal, uid: last.uid }, "ScalingDown", message, leaving);
  }
  if (!statefulSet || statefulSet.replicas <= needed) return undefined;
  const leaving = operation(observation, "ScaleDown", podName(observation.cluster.name, needed));
  const message = `scaling the StatefulSet from ${String(statefulSet.replicas)} to ${String(needed)} replicas`;
  return act({ kind: "ScaleStatefulSet", replicas: needed }, "ScalingDown", message, leaving);
}

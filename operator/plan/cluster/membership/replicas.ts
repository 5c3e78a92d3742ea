import { podName } from "../../../types/names.ts";
import { act, operationFor } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { maxCreatablePods } from "../objects.ts";
import type { QuorateObservation } from "../quorum.ts";
import { ordinalLimit } from "../storage/kept-copies.ts";
import type { Observation } from "../observation.ts";
import { claimsWithRole } from "../storage/volume-role.ts";

/**
 * Returns the number of replicas that the StatefulSet needs: the desired size, or more if a member still has a higher
 * ordinal. `grow` and `shrink` scale the StatefulSet to this number.
 */
export function neededReplicas(observation: Observation): number {
  return Math.max(ordinalLimit(observation), occupiedReplicas(observation));
}

function occupiedReplicas({ members = [] }: Observation): number {
  return Math.max(0, ...members.map(({ ordinal }) => (ordinal === undefined ? 0 : ordinal + 1)));
}

/**
 * Returns the maximum number of replicas that the StatefulSet may have now. A re-created StatefulSet always gets enough
 * replicas for the members, because it would otherwise stop their pods.
 */
function maxReplicas(observation: Observation): number {
  const { statefulSet } = observation;
  if (statefulSet) return statefulSet.firstOrdinalWithoutCertificate ?? Infinity;
  return Math.max(occupiedReplicas(observation), maxCreatablePods(observation));
}

/**
 * Scales the StatefulSet up. Extra pods are harmless, because a pod that is not a member waits until the operator
 * permits it to join. No pod is created before its certificate exists. An operation in progress continues unchanged.
 */
export function grow(observation: Observation): Decision | undefined {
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
 * Removes the claims and pods beyond the desired size that belong to no member. The claim is deleted first, and
 * disappears once its pod is gone. With this order, neither a crash nor a spec change between the two steps leaves a
 * removed member's data behind.
 */
export function shrink(observation: QuorateObservation, needed = neededReplicas(observation)): Decision | undefined {
  const { statefulSet } = observation;
  const [last] = claimsWithRole(observation, "Member", "Empty", "OldCopy")
    .filter(({ ordinal }) => ordinal >= needed)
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

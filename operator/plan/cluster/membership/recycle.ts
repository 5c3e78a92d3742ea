import { RETRY_MS, act, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { claimAt, unhealthyPodMessage, volumeMemberId } from "../member-pod.ts";
import type { Pod } from "../observation.ts";
import type { Operation } from "../operation.ts";
import type { QuorateObservation } from "../quorum.ts";

/** Checks whether the pod's volume holds the data of a removed member. Such data can never rejoin the cluster. */
export function holdsRemovedData({ members }: QuorateObservation, pod: Pod): boolean {
  const id = volumeMemberId(pod);
  return id !== undefined && !members.some((member) => member.id === id);
}

/**
 * Gives a pod a new volume by deleting its claim and then the pod. The claim is deleted first, because its deletion
 * cannot be undone. The claim then disappears with the pod, and the StatefulSet re-creates both.
 */
export function recycle(observation: QuorateObservation, pod: Pod, inFlight: Operation): Decision {
  const claim = claimAt(observation, pod.ordinal);
  if (claim && !claim.isOwned) {
    const message = `the PVC of ${pod.name} does not belong to this cluster: the operator leaves it unchanged`;
    return wait("ForeignVolume", message, RETRY_MS.manualFix, inFlight);
  }
  const [reason, message] =
    inFlight.type === "Renew"
      ? (["RenewingVolume", `${pod.name} has left the cluster: replacing its volume`] as const)
      : (["RemovedMember", `${pod.name} holds the data of a removed member: replacing its volume`] as const);
  if (claim && !claim.terminating) {
    return act({ kind: "DeleteClaim", ordinal: claim.ordinal, uid: claim.uid }, reason, message, inFlight);
  }
  if (pod.terminating) return wait(reason, unhealthyPodMessage(observation, pod.ordinal), RETRY_MS.pod, inFlight);
  return act({ kind: "DeletePod", name: pod.name, uid: pod.uid }, reason, message, inFlight);
}

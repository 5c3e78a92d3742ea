import { act, operationFor } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { claimAt, volumeMemberId, hasFreshVolume, podAt } from "../member-pod.ts";
import type { Pod } from "../observation.ts";
import { nextAttempt } from "./joining.ts";
import type { Operation } from "../operation.ts";
import { type QuorateObservation, voters } from "../quorum.ts";
import { holdsRemovedData, recycle } from "./recycle.ts";
import { neededReplicas } from "./replicas.ts";
import { restartOutdated } from "../lifecycle/restart-outdated.ts";

/** So long a pod that is no member may run and not answer before its volume is given up: it may hold a removed member's data. */
const UNREACHABLE_LIMIT_MS = 600_000;

/**
 * Plans the repair of known failures, one at a time: leftover data of a removed member, an unhealthy outdated pod, or a
 * lost disk. A voter is replaced only when its pod reports that the disk is lost, never because it does not respond.
 */
export function repair(observation: QuorateObservation): Decision | undefined {
  return (
    finishRemoval(observation) ??
    restartOutdated(observation) ??
    recycleDisposable(observation) ??
    replaceLostVoter(observation)
  );
}

/** The member that the operation is about is gone; what runs in its pod may no longer be able to say who it was. */
function finishRemoval(observation: QuorateObservation): Decision | undefined {
  const { members, pods, recorded } = observation;
  const inFlight = recorded.operation;
  if (inFlight?.memberId === undefined) return undefined;
  const pod = pods.find(({ name }) => name === inFlight.target);
  if (!pod || pod.terminating || hasFreshVolume(pod) || pod.ordinal >= neededReplicas(observation)) return undefined;
  if (members.some(({ id }) => id === inFlight.memberId || id === volumeMemberId(pod))) return undefined;
  // Leave to join is given to pods without data: whatever this very one has, it is the removed learner's.
  if (pod.uid === inFlight.podUid) return recycle(observation, pod, inFlight);
  const hasNoMember = !members.some(({ ordinal }) => ordinal === pod.ordinal);
  const isLeaving = inFlight.phase === "RemoveMember" || inFlight.phase === "DeleteClaim";
  return hasNoMember && isLeaving ? recycle(observation, pod, inFlight) : undefined;
}

function recycleDisposable(observation: QuorateObservation): Decision | undefined {
  const pod = observation.pods.find((candidate) => isDisposable(observation, candidate));
  return pod && recycle(observation, pod, operationForPod(observation, pod));
}

/** Whether nothing is lost with the pod's volume, and it is in the way of a member to come. */
function isDisposable(observation: QuorateObservation, pod: Pod): boolean {
  const { members, nowMs } = observation;
  if (pod.terminating || pod.ordinal >= neededReplicas(observation)) return false;
  if (holdsRemovedData(observation, pod)) return true;
  const hasNoMember = !members.some((member) => member.ordinal === pod.ordinal);
  const isClaimTerminating = claimAt(observation, pod.ordinal)?.terminating === true;
  if (isClaimTerminating) return hasNoMember || hasFreshVolume(pod);
  return hasNoMember && nowMs - (pod.silentSinceMs ?? nowMs) >= UNREACHABLE_LIMIT_MS;
}

function operationForPod(observation: QuorateObservation, pod: Pod): Operation {
  const inFlight = observation.recorded.operation;
  return inFlight?.target === pod.name ? inFlight : operationFor(observation, "ScaleDown", pod.name);
}

/** Those beyond the wanted size are not replaced: they leave. */
function replaceLostVoter(observation: QuorateObservation): Decision | undefined {
  for (const { id, ordinal = Infinity } of voters(observation)) {
    const pod = podAt(observation, ordinal);
    if (ordinal >= observation.cluster.desired || !pod || pod.terminating || !hasFreshVolume(pod)) continue;
    const message = `${pod.name} lost its disk: replacing member ${id} with a new member`;
    const replacing = nextAttempt(observation, "Replace", pod.name);
    return act({ kind: "StartReplace", memberId: id, ordinal }, "ReplacingMember", message, replacing);
  }
  return undefined;
}

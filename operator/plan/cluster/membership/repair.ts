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
import { holdsEarlierCopy, ordinalLimit } from "../storage/kept-copies.ts";

/**
 * How long a pod without a member may run without responding before its volume is replaced. The volume may hold a
 * removed member's data.
 */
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

/**
 * Replaces the volume of the pod that the current operation targets, after that pod's member was removed. This relies
 * on the operation, because the pod's process may be unable to report its former member ID.
 */
function finishRemoval(observation: QuorateObservation): Decision | undefined {
  const { members, pods, recorded } = observation;
  const inFlight = recorded.operation;
  if (inFlight?.memberId === undefined) return undefined;
  const pod = pods.find(({ name }) => name === inFlight.target);
  if (!pod || pod.terminating || hasFreshVolume(pod) || pod.ordinal >= neededReplicas(observation)) return undefined;
  if (holdsEarlierCopy(observation, pod.ordinal)) return undefined;
  if (members.some(({ id }) => id === inFlight.memberId || id === volumeMemberId(pod))) return undefined;
  // Only a pod without data is permitted to join, so any data in this pod belongs to the removed learner.
  if (pod.uid === inFlight.podUid) return recycle(observation, pod, inFlight);
  const hasNoMember = !members.some(({ ordinal }) => ordinal === pod.ordinal);
  const isLeaving = inFlight.phase === "RemoveMember" || inFlight.phase === "DeleteClaim";
  return hasNoMember && isLeaving ? recycle(observation, pod, inFlight) : undefined;
}

function recycleDisposable(observation: QuorateObservation): Decision | undefined {
  const pod = observation.pods.find((candidate) => isDisposable(observation, candidate));
  return pod && recycle(observation, pod, operationForPod(observation, pod));
}

/** Checks whether the pod's volume holds nothing of value and prevents a new member from joining. */
function isDisposable(observation: QuorateObservation, pod: Pod): boolean {
  const { members, nowMs } = observation;
  if (pod.terminating || pod.ordinal >= neededReplicas(observation)) return false;
  if (holdsEarlierCopy(observation, pod.ordinal)) return false;
  if (holdsRemovedData(observation, pod)) return true;
  const hasNoMember = !members.some((member) => member.ordinal === pod.ordinal);
  const isClaimTerminating = claimAt(observation, pod.ordinal)?.terminating === true;
  if (isClaimTerminating) return hasNoMember || hasFreshVolume(pod);
  return hasNoMember && nowMs - (pod.unresponsiveSinceMs ?? nowMs) >= UNREACHABLE_LIMIT_MS;
}

function operationForPod(observation: QuorateObservation, pod: Pod): Operation {
  const inFlight = observation.recorded.operation;
  return inFlight?.target === pod.name ? inFlight : operationFor(observation, "ScaleDown", pod.name);
}

/**
 * Replaces a voter that has lost its disk. Voters beyond the desired size are skipped, because they will be removed.
 */
function replaceLostVoter(observation: QuorateObservation): Decision | undefined {
  for (const { id, ordinal = Infinity } of voters(observation)) {
    const pod = podAt(observation, ordinal);
    if (ordinal >= ordinalLimit(observation) || !pod || pod.terminating || !hasFreshVolume(pod)) continue;
    const message = `${pod.name} lost its disk: replacing member ${id} with a new member`;
    const replacing = nextAttempt(observation, "Replace", pod.name);
    return act({ kind: "StartReplace", memberId: id, ordinal }, "ReplacingMember", message, replacing);
  }
  return undefined;
}

/**
 * Removes a voter that has lost its disk, so that its pod can join again. It serves where the usual replacement in one
 * joint configuration change is not possible: beside etcd members, and in a standby.
 */
export function removeLostVoter(observation: QuorateObservation): Decision | undefined {
  for (const { id, ordinal } of voters(observation)) {
    const pod = podAt(observation, ordinal);
    if (!pod || pod.terminating || !hasFreshVolume(pod)) continue;
    const step = { kind: "RemoveMember", memberId: id, ordinal: pod.ordinal } as const;
    const leaving = { ...operationFor(observation, "ScaleDown", pod.name), memberId: id };
    return act(step, "ReplacingMember", `${pod.name} lost its disk: removing member ${id}`, leaving);
  }
  return undefined;
}

import { act, operation } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { claimAt, dataOf, hasFreshVolume, podAt } from "../member-pod.ts";
import type { Pod } from "../observation.ts";
import { nextAttempt } from "./joining.ts";
import type { Operation } from "../operation.ts";
import { type Quorate, voters } from "../quorum.ts";
import { holdsRemovedData, recycle } from "./recycle.ts";
import { neededReplicas } from "./replicas.ts";
import { restartOutdated } from "../lifecycle/restart-outdated.ts";

/** So long a pod that is no member may run and not answer before its volume is given up: it may hold a removed member's data. */
const UNREACHABLE_LIMIT_MS = 600_000;

/**
 * Plans the repair of known failures, one at a time: leftover data of a removed member, an unhealthy outdated pod, or a
 * lost disk. A voter is replaced only when its pod reports that the disk is lost, never because it does not respond.
 */
export function repair(observation: Quorate): Decision | undefined {
  return (
    finishDeparture(observation) ??
    restartOutdated(observation) ??
    recycleWorthless(observation) ??
    replaceLostVoter(observation)
  );
}

/** The member that the operation is about is gone; what runs in its pod may no longer be able to say who it was. */
function finishDeparture(observation: Quorate): Decision | undefined {
  const { members, pods, latched } = observation;
  const begun = latched.operation;
  if (begun?.memberId === undefined) return undefined;
  const pod = pods.find(({ name }) => name === begun.target);
  if (!pod || pod.terminating || hasFreshVolume(pod) || pod.ordinal >= neededReplicas(observation)) return undefined;
  if (members.some(({ id }) => id === begun.memberId || id === dataOf(pod))) return undefined;
  // Leave to join is given to pods without data: whatever this very one has, it is the removed learner's.
  if (pod.uid === begun.podUid) return recycle(observation, pod, begun);
  const isNobodys = !members.some(({ ordinal }) => ordinal === pod.ordinal);
  const isLeaving = begun.phase === "RemoveMember" || begun.phase === "DeleteClaim";
  return isNobodys && isLeaving ? recycle(observation, pod, begun) : undefined;
}

function recycleWorthless(observation: Quorate): Decision | undefined {
  const pod = observation.pods.find((candidate) => isWorthless(observation, candidate));
  return pod && recycle(observation, pod, operationOn(observation, pod));
}

/** Whether nothing is lost with the pod's volume, and it is in the way of a member to come. */
function isWorthless(observation: Quorate, pod: Pod): boolean {
  const { members, nowMs } = observation;
  if (pod.terminating || pod.ordinal >= neededReplicas(observation)) return false;
  if (holdsRemovedData(observation, pod)) return true;
  const isNobodys = !members.some((member) => member.ordinal === pod.ordinal);
  const isGoing = claimAt(observation, pod.ordinal)?.terminating === true;
  if (isGoing) return isNobodys || hasFreshVolume(pod);
  return isNobodys && nowMs - (pod.silentSinceMs ?? nowMs) >= UNREACHABLE_LIMIT_MS;
}

function operationOn(observation: Quorate, pod: Pod): Operation {
  const inFlight = observation.latched.operation;
  return inFlight?.target === pod.name ? inFlight : operation(observation, "ScaleDown", pod.name);
}

/** Those beyond the wanted size are not replaced: they leave. */
function replaceLostVoter(observation: Quorate): Decision | undefined {
  for (const { id, ordinal = Infinity } of voters(observation)) {
    const pod = podAt(observation, ordinal);
    if (ordinal >= observation.cluster.wanted || !pod || pod.terminating || !hasFreshVolume(pod)) continue;
    const message = `${pod.name} lost its disk: replacing member ${id} with a new member`;
    const replacing = nextAttempt(observation, "Replace", pod.name);
    return act({ kind: "StartReplace", memberId: id, ordinal }, "ReplacingMember", message, replacing);
  }
  return undefined;
}

import type { Decision } from "../decision.ts";
import { RETRY_MS, wait } from "../make-decision.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, podAt, unhealthyPodMessage } from "../member-pod.ts";
import type { QuorateObservation } from "../quorum.ts";
import { deleteDiskCommand } from "../volume-problem.ts";

/**
 * Keeps a standby's volume that belongs to no member, until its pod confirms that it is dispensable. The primary may have
 * come back from older volumes, and a member compares the histories before it accepts its removal.
 */
export function keepUnknownVolume(observation: QuorateObservation, decision: Decision): Decision {
  const { step, reason } = decision;
  if (step.kind !== "DeleteClaim" || isDispensable(observation, step.ordinal)) return decision;
  const { ordinal } = step;
  const { operation } = observation.recorded;
  const pod = podAt(observation, ordinal);
  const remedy = `to give them up, run ${deleteDiskCommand(observation, ordinal)}`;
  if (pod && pod.process.kind !== "Unreachable") {
    const message = `waiting until ${pod.name} accepts its removal, because it may have writes that the primary lacks: ${remedy}`;
    return wait(reason, message, RETRY_MS.memberProcess, operation);
  }
  // This operator has just removed the member, for a renewal or because it could not join.
  if (operation?.memberId !== undefined && operation.target === pod?.name) return decision;
  const cause = `${unhealthyPodMessage(observation, ordinal)}, and its volume may have writes that the primary lacks`;
  return wait("StandbyBlocked", `${cause}: ${remedy}`, RETRY_MS.pod, operation);
}

function isDispensable(observation: QuorateObservation, ordinal: number): boolean {
  const isScaledDown = ordinal >= observation.cluster.desired;
  // Only spec.autoReplace deletes the claim of a member.
  const isMember = observation.members.some((member) => member.ordinal === ordinal);
  const isUnreadable =
    memberDamage(observation, ordinal) !== undefined || claimAt(observation, ordinal)?.unbound !== undefined;
  return isScaledDown || isMember || isUnreadable || podAt(observation, ordinal)?.process.kind === "Waiting";
}

import type { HexId } from "../../../types/hex-id.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { currentLeader, memberName, podAt } from "../member-pod.ts";
import type { Member } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { type QuorateObservation, healthyVoters } from "../quorum.ts";
import type { MemberAtOrdinal } from "../step.ts";

/**
 * Transfers leadership away from a member that is about to be restarted or removed. Without a transfer, the cluster
 * would be unavailable until an election finished.
 */
export function moveLeader(
  observation: QuorateObservation,
  from: HexId,
  reason: "ScalingDown" | "RenewingVolume" | "ReplacingMember" | "RolloutInProgress",
  inFlight: Operation,
): Decision | undefined {
  const healthy = healthyVoters(observation);
  const outgoing = healthy.find((voter) => voter.id === from);
  if (!outgoing) return undefined;
  const leader = currentLeader(observation);
  if (!leader) return wait(reason, "waiting for a leader to be elected", RETRY_MS.memberProcess, inFlight);
  if (leader.id !== from) return undefined;
  const transferee = chooseTransferee(observation, from);
  if (!transferee) return undefined;
  const message = `transferring leadership from ${memberName(observation, outgoing)} to ${memberName(observation, transferee)}`;
  return act(
    { kind: "MoveLeader", from: toMemberAtOrdinal(outgoing), to: toMemberAtOrdinal(transferee) },
    reason,
    message,
    inFlight,
  );
}

/**
 * Chooses the next leader. It prefers an up-to-date pod, which avoids a second transfer, and then the lowest ordinal,
 * which is the last to be removed.
 */
function chooseTransferee(observation: QuorateObservation, from: HexId): Member | undefined {
  const outdatedRank = (member: Member): number => (podAt(observation, member.ordinal)?.upToDate === true ? 0 : 1);
  return healthyVoters(observation)
    .filter((voter) => voter.id !== from)
    .toSorted((a, b) => outdatedRank(a) - outdatedRank(b) || (a.ordinal ?? 0) - (b.ordinal ?? 0))[0];
}

function toMemberAtOrdinal({ id, ordinal }: Member): MemberAtOrdinal {
  return { memberId: id, ordinal };
}

import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import type { HexId } from "../../../types/hex-id.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { intactVoters } from "../known-damage.ts";
import { memberDamage } from "../member-damage.ts";
import { currentLeader, memberName, podAt } from "../member-pod.ts";
import type { Member } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { type QuorateObservation, healthyVoters } from "../quorum.ts";
import type { MemberAtOrdinal } from "../step.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";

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
  if (!outgoing || dependsOnPartner(observation)) return undefined;
  const leader = currentLeader(observation);
  if (!leader) return wait(reason, "waiting for a leader to be elected", RETRY_MS.memberProcess, inFlight);
  if (leader.id !== from) return undefined;
  const transferee = chooseTransferee(observation, from);
  if (!transferee) return undefined;
  return transfer(observation, outgoing, transferee, reason, inFlight);
}

/**
 * Transfers leadership from a damaged leader to an intact voter, because only an intact leader can send a snapshot to a
 * new or lagging member. An operation in progress continues unchanged.
 */
export function leadFromIntact(observation: QuorateObservation): Decision | undefined {
  const leader = currentLeader(observation);
  if (!leader || !memberDamage(observation, leader.ordinal) || intactVoters(observation).length === 0) return undefined;
  const transferee = chooseTransferee(observation, leader.id);
  const { operation } = observation.recorded;
  return transferee && { ...transfer(observation, leader, transferee, "DataDamaged"), ...(operation && { operation }) };
}

function transfer(
  observation: QuorateObservation,
  from: Member,
  to: Member,
  reason: ClusterReason,
  inFlight?: Operation,
): Decision {
  const message = `transferring leadership from ${memberName(observation, from)} to ${memberName(observation, to)}`;
  const step = { kind: "MoveLeader", from: toMemberAtOrdinal(from), to: toMemberAtOrdinal(to) } as const;
  return act(step, reason, message, inFlight);
}

/**
 * Chooses the next leader. It prefers an intact member, then an up-to-date pod, which avoids a second transfer, and then
 * the lowest ordinal, which is the last to be removed.
 */
function chooseTransferee(observation: QuorateObservation, from: HexId): Member | undefined {
  const outdatedRank = (member: Member): number => (podAt(observation, member.ordinal)?.upToDate === true ? 0 : 1);
  const rank = (member: Member): number => (memberDamage(observation, member.ordinal) ? 2 : outdatedRank(member));
  return healthyVoters(observation)
    .filter((voter) => voter.id !== from)
    .toSorted((a, b) => rank(a) - rank(b) || (a.ordinal ?? 0) - (b.ordinal ?? 0))[0];
}

function toMemberAtOrdinal({ id, ordinal }: Member): MemberAtOrdinal {
  return { memberId: id, ordinal };
}

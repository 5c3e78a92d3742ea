import type { Decision } from "../decision.ts";
import { act, operationFor, RETRY_MS, wait } from "../make-decision.ts";
import { isHealthy, currentLeader, memberName } from "../member-pod.ts";
import { shrink } from "../membership/replicas.ts";
import type { Member, Observation } from "../observation.ts";
import { majority, type QuorateObservation } from "../quorum.ts";
import { UNRESPONSIVE_LIMIT_MS, sourceMemberProblem, sourceMembers } from "./source-members.ts";

/**
 * Reverts a takeover, in which this cluster's members joined a running etcd (the source). The API calls this giving
 * back. It removes this cluster's members from the source, one at a time, and then deletes their pods and claims.
 */
export function giveBack(observation: QuorateObservation): Decision {
  const awaitCleanup = (): Decision | undefined => {
    const hasLeftovers = observation.pods.length > 0 || observation.claims.some(({ isOwned }) => isOwned);
    return hasLeftovers ? wait("GivingBack", "waiting for the pods and PVCs to be deleted", RETRY_MS.pod) : undefined;
  };
  return (
    leaveSource(observation, "start them again") ??
    discardVolumes(observation) ??
    awaitCleanup() ??
    endTakeOver("GivenBack")
  );
}

/** Deletes the claims regardless of the deletion policy, because removed members cannot be adopted. */
function discardVolumes(observation: QuorateObservation): Decision | undefined {
  const decision = shrink(observation, 0);
  return decision && { ...decision, reason: "GivingBack" };
}

/**
 * Reverts the takeover before the cluster is deleted, because the source has no quorum without this cluster's members.
 * If the goal is Finish and most of the source's members stay unresponsive, the takeover is finished instead.
 *
 * This also applies to `--cascade=orphan`, which cannot be distinguished from a foreground deletion that has removed
 * only the objects' first owner.
 */
export function giveBackBeforeDeletion(observation: Observation): Decision | undefined {
  const { takeOver, cluster, members, pods, nowMs } = observation;
  if (takeOver?.hasBegun !== true || !cluster.deletion) return undefined;
  if (!members && pods.length === 0) return endTakeOver("GivenBack");
  if (takeOver.goal === "Finish" && !hasSourceMajority(observation, ({ source }) => source?.kind !== "Silent")) {
    const waiting = operationFor(observation, "Delete", "the source");
    if (nowMs - waiting.startedMs >= UNRESPONSIVE_LIMIT_MS) return endTakeOver("Finished");
    return wait("TakingOver", "making sure that the etcd's members have stopped", RETRY_MS.memberProcess, waiting);
  }
  const remedy =
    "repair them, or stop them and set spec.bootstrap.takeOver.goal to Finish to delete the cluster without giving back";
  const quorate = members && { ...observation, members };
  if (quorate) return leaveSource(quorate, remedy) ?? discardVolumes(quorate) ?? endTakeOver("GivenBack");
  return wait(
    "TakeOverBlocked",
    `cannot give back, because the etcd's members have no quorum: ${remedy}`,
    RETRY_MS.pod,
  );
}

/**
 * Returns a message that the cluster has no data to keep or back up, if it has an unfinished takeover and no claims
 * left. Otherwise returns undefined.
 */
export function noDataMessage({ takeOver, claims }: Observation): string | undefined {
  return takeOver && claims.every(({ isOwned, terminating }) => !isOwned || terminating)
    ? "the cluster has no data of its own: the etcd has only its own members"
    : undefined;
}

/** Builds the decision that ends a takeover. */
export function endTakeOver(phase: "Finished" | "GivenBack"): Decision {
  if (phase === "Finished") return act({ kind: "EndTakeOver", phase }, "TakingOver", "the takeover has finished");
  return act({ kind: "EndTakeOver", phase }, "GivingBack", "the etcd has only its own members again");
}

function hasSourceMajority(observation: Observation, predicate: (voter: Member) => boolean): boolean {
  const voters = sourceMembers(observation).filter(({ isLearner }) => !isLearner);
  return voters.filter(predicate).length >= majority(voters.length);
}

/**
 * Removes the next of this cluster's members from the source, or returns undefined if none is left. The server refuses
 * a removal that would lose the quorum.
 */
function leaveSource(observation: QuorateObservation, remedy: string): Decision | undefined {
  const rank = (member: Member): number => Number(!member.isLearner) + Number(isHealthy(observation, member));
  const [memberToRemove] = observation.members
    .flatMap((member) => (member.ordinal === undefined ? [] : [{ ...member, ordinal: member.ordinal }]))
    .toSorted((a, b) => rank(a) - rank(b) || b.ordinal - a.ordinal);
  if (!memberToRemove) return undefined;
  const source = sourceMembers(observation);
  const transferee = source.find((member) => !member.isLearner && isHealthy(observation, member));
  if (!transferee || !hasSourceMajority(observation, (voter) => isHealthy(observation, voter))) {
    const problems = source.flatMap((member) => sourceMemberProblem(member) ?? []).join("; ");
    const cause =
      source.length === 0
        ? "the etcd has no members left: set spec.bootstrap.takeOver.goal to Finish"
        : `the etcd's members would have no quorum (${problems}): ${remedy}`;
    return wait("TakeOverBlocked", `cannot give back, because ${cause}`, RETRY_MS.pod);
  }
  const leader = currentLeader(observation);
  if (leader?.ordinal !== undefined) {
    const step = {
      kind: "MoveLeader",
      from: { memberId: leader.id, ordinal: leader.ordinal },
      to: { memberId: transferee.id, ordinal: undefined },
    } as const;
    return act(step, "GivingBack", `transferring leadership to ${transferee.name}`);
  }
  const step = { kind: "RemoveMember", memberId: memberToRemove.id, ordinal: memberToRemove.ordinal } as const;
  return act(step, "GivingBack", `removing ${memberName(observation, memberToRemove)} from the etcd`);
}

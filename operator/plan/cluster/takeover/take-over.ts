import { claimName } from "../../../types/names.ts";
import type { Decision } from "../decision.ts";
import { act, operationFor, RETRY_MS, wait } from "../make-decision.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, currentLeader, memberName } from "../member-pod.ts";
import { changeMembership, type RuleOverrides } from "../membership/change-membership.ts";
import { blockOnClusterIdMismatch } from "../membership/cluster-identity.ts";
import { join } from "../membership/join.ts";
import { holdsRemovedData } from "../membership/recycle.ts";
import { removeLostVoter, repair } from "../membership/repair.ts";
import { grow, shrink } from "../membership/replicas.ts";
import type { Member, Observation } from "../observation.ts";
import { healthyVoters, majority, voters, type QuorateObservation } from "../quorum.ts";
import { awaitPeerChecks } from "./await-peer-checks.ts";
import { beginTakeOver, sizeRefusal } from "./check-source.ts";
import { endTakeOver, giveBack } from "./give-back.ts";
import type { TakeOver } from "./observed-takeover.ts";
import { UNRESPONSIVE_LIMIT_MS, sourceMembers } from "./source-members.ts";
import { adviseAdoption } from "../lifecycle/adopt.ts";
import { awaitMembers } from "../steady-state.ts";

/**
 * Plans a takeover. This cluster's members join a running etcd (the source), run beside its members, and then either
 * replace them or leave again. Leaving again is called giving back. Maintenance, rollouts and restores wait until the takeover ends.
 */
export function takeOver(observation: Observation, request: TakeOver): Decision {
  const { cluster, members } = observation;
  const shouldGiveBack = request.goal === "GiveBack" || cluster.desired === 0;
  if (!request.hasBegun) {
    const message =
      "the etcd has only its own members: delete this EtcdCluster, or set spec.bootstrap.takeOver.goal to Hold";
    return shouldGiveBack
      ? { step: { kind: "None" }, reason: "GivenBack", message }
      : (adviseAdoption(observation) ?? beginTakeOver(observation, request));
  }
  const mismatch = blockOnClusterIdMismatch(observation);
  if (mismatch) return mismatch;
  if (!members) {
    const message = `no member has a quorum${request.accessProblem === undefined ? "" : ` (${request.accessProblem})`}: start the members that are down`;
    return wait("TakeOverBlocked", message, RETRY_MS.pod, observation.recorded.operation);
  }
  const quorate = { ...observation, members };
  if (request.goal === "Finish" && sourceMembers(observation).length === 0) return finish(quorate, request);
  return (
    blockOnDamage(quorate, request) ??
    removeStopped(quorate, request) ??
    (shouldGiveBack
      ? { ...giveBack(quorate), takeOverPhase: "GivingBack" }
      : (joinSource(quorate) ?? afterJoin(quorate, request)))
  );
}

/**
 * Ends a takeover once the source has no members left. The members first give up what they needed for the source's TLS.
 * They must all present their own common name before the end, because a restarted pod then admits no other.
 */
function finish({ members }: QuorateObservation, { podsWithBorrowedName = [] }: TakeOver): Decision {
  if (podsWithBorrowedName.length > 0) {
    const message = `waiting for the kubelet to deliver a new certificate to ${podsWithBorrowedName.join(", ")}`;
    return { ...wait("TakingOver", message, RETRY_MS.pod), takeOverPhase: "ReissuingCertificates" };
  }
  const member = members.find(({ hasTlsPeerUrl }) => hasTlsPeerUrl);
  if (member?.ordinal === undefined) return endTakeOver("Finished");
  const step = { kind: "ResetPeerUrl", memberId: member.id, ordinal: member.ordinal } as const;
  return act(step, "TakingOver", `giving member ${member.id} its usual peer URL`);
}

/** Keeps the source's members while they may hold the only intact data. */
function blockOnDamage(observation: QuorateObservation, { goal }: TakeOver): Decision | undefined {
  const own = ownHealthyVoters(observation);
  const isFinishing = goal === "Finish" && observation.cluster.desired > 0;
  if (!isFinishing || own.length === 0 || own.some(({ ordinal }) => !memberDamage(observation, ordinal)))
    return undefined;
  const remedy =
    "keep the etcd's members running, set spec.bootstrap.takeOver.goal to Hold, and replace a damaged member";
  const message = `every healthy member of this cluster has damaged data: ${remedy}`;
  return wait("TakeOverBlocked", message, RETRY_MS.pod, observation.recorded.operation);
}

/**
 * Removes a member of the source that has stopped, if the goal is Finish. This cluster's healthy voters must form a
 * quorum by themselves.
 */
function removeStopped(observation: QuorateObservation, { goal }: TakeOver): Decision | undefined {
  const stopped = sourceMembers(observation).find(({ source }) => source?.kind === "Silent");
  if (goal !== "Finish" || !stopped || ownHealthyVoters(observation).length < majority(voters(observation).length))
    return undefined;
  const leaving = operationFor(observation, "ScaleDown", `member ${stopped.id}`);
  const name = stopped.name === "" ? leaving.target : stopped.name;
  const decision =
    observation.nowMs - leaving.startedMs < UNRESPONSIVE_LIMIT_MS
      ? wait(
          "TakingOver",
          `${name} does not respond, and is removed if that lasts for 15 s`,
          RETRY_MS.memberProcess,
          leaving,
        )
      : act(
          { kind: "RemoveMember", memberId: stopped.id, ordinal: undefined },
          "TakingOver",
          `removing ${name}, which has stopped`,
          leaving,
        );
  return { ...decision, takeOverPhase: "Finishing" };
}

/** How a takeover differs from the ordinary membership rules. Every rule that is not named here applies unchanged. */
const JOIN_OVERRIDES: RuleOverrides = {
  // Storage changes wait until the takeover has ended.
  replaceStatefulSet: "Skip",
  discardSuperseded: "Skip",
  // The source's members are not pods of this cluster, but they must not block the takeover.
  foreignMembers: "Skip",
  // If the API server refuses to scale, the takeover waits instead of trying the later rules.
  grow: (observation) => tooFewReplicas(observation) ?? blockOnExternalRemoval(observation) ?? grow(observation),
  shrink,
  repair: (observation) => removeLostVoter(observation) ?? repair(observation),
  join: (observation) => {
    const decision = join(observation);
    const checking = decision?.step.kind === "AddLearner" && awaitPeerChecks(observation, decision.step.ordinal);
    return checking || decision;
  },
};

function joinSource(observation: QuorateObservation): Decision | undefined {
  const decision =
    changeMembership(observation, JOIN_OVERRIDES) ?? takeLeadership(observation) ?? awaitMembers(observation);
  return decision && { ...decision, takeOverPhase: "Joining" };
}

function tooFewReplicas(observation: QuorateObservation): Decision | undefined {
  const tooFew = sizeRefusal(observation.cluster.desired, sourceMembers(observation).length);
  return tooFew === undefined
    ? undefined
    : wait("TakeOverBlocked", tooFew, RETRY_MS.pod, observation.recorded.operation);
}

/**
 * Blocks the takeover if another tool has removed one of this cluster's members. If the member rejoined, that tool
 * would remove it again.
 */
function blockOnExternalRemoval(observation: QuorateObservation): Decision | undefined {
  const { pods, cluster, recorded } = observation;
  const pod = pods.find((candidate) => {
    const isExpected =
      recorded.operation?.target === candidate.name || claimAt(observation, candidate.ordinal)?.terminating === true;
    return (
      candidate.ordinal < cluster.desired &&
      !candidate.terminating &&
      !isExpected &&
      holdsRemovedData(observation, candidate)
    );
  });
  if (!pod) return undefined;
  const remedy = `turn that off (preUpgradeJob.enabled=false), and then delete the PVC ${claimName(cluster.name, pod.ordinal)}`;
  const message = `something else has removed ${pod.name} from the cluster, as the Bitnami chart does in an upgrade: ${remedy}`;
  return wait("TakeOverBlocked", message, RETRY_MS.pod, recorded.operation);
}

function takeLeadership(observation: QuorateObservation): Decision | undefined {
  const leader = currentLeader(observation);
  // The lowest ordinal leaves last when the cluster is scaled down afterwards.
  const [transferee] = ownHealthyVoters(observation)
    .filter(({ ordinal }) => !memberDamage(observation, ordinal))
    .toSorted((a, b) => (a.ordinal ?? 0) - (b.ordinal ?? 0));
  if (!leader) return wait("TakingOver", "waiting for a leader to be elected", RETRY_MS.memberProcess);
  if (leader.ordinal !== undefined || transferee?.ordinal === undefined) return undefined;
  const step = {
    kind: "MoveLeader",
    from: { memberId: leader.id, ordinal: undefined },
    to: { memberId: transferee.id, ordinal: transferee.ordinal },
  } as const;
  return act(
    step,
    "TakingOver",
    `transferring leadership from ${leader.name} to ${memberName(observation, transferee)}`,
  );
}

function afterJoin(observation: QuorateObservation, { goal }: TakeOver): Decision {
  const names = sourceMembers(observation)
    .map(({ name }) => name)
    .join(", ");
  if (goal === "Finish")
    return {
      ...wait("TakingOver", `waiting for you to stop ${names}, which are then removed`, RETRY_MS.pod),
      takeOverPhase: "Finishing",
    };
  const message =
    "this cluster's members are a quorum by themselves: move the clients, and set spec.bootstrap.takeOver.goal to Finish or GiveBack";
  return { step: { kind: "None" }, reason: "TakeOverHolding", message, takeOverPhase: "Holding" };
}

/** Returns the healthy voters that are pods of this cluster. */
function ownHealthyVoters(observation: QuorateObservation): readonly Member[] {
  return healthyVoters(observation).filter(({ ordinal }) => ordinal !== undefined);
}

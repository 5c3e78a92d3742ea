import { claimName, podName } from "../../../types/names.ts";
import type { Decision } from "../decision.ts";
import { discardObstacle } from "../known-damage.ts";
import { templateTooSmall } from "../lifecycle/template-fit.ts";
import { waitForPrecedingUpgrade } from "../lifecycle/upgrade-order.ts";
import { act, operationFor, RETRY_MS, wait } from "../make-decision.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, unhealthyPodMessage, isHealthy, currentLeader, podAt } from "../member-pod.ts";
import { isDraining } from "../membership/leave.ts";
import { moveLeader } from "../membership/move-leader.ts";
import { nodeProblem } from "../node-problem.ts";
import type { Member } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { keepsQuorumWithout, voters, type QuorateObservation } from "../quorum.ts";
import { isExpansionUnsupported } from "../refusal-backoff.ts";
import { dataTooLarge, defragmentToFit } from "../space/lower-quota.ts";
import { holdsEarlierCopy, ordinalLimit } from "./kept-copies.ts";

/**
 * The minimum number of voters for replacing volumes. With fewer, the data would be on a single volume while a member
 * is being replaced.
 */
const MIN_VOTERS = 3;

/** A voter whose volume has to be replaced. */
interface Candidate {
  readonly voter: Member;
  readonly ordinal: number;
  readonly cause: string;
}

/**
 * Plans a renewal, which replaces the members one at a time to give them new volumes. This function removes the next
 * voter whose volume has to be replaced. `repair` then gives the pod a new volume, and `join` makes the pod a member
 * again. The operator therefore deletes a claim only after its member has left.
 */
export function renewVolumes(observation: QuorateObservation): Decision | undefined {
  const [next, ...others] = candidates(observation);
  if (!next) return undefined;
  const name = podName(observation.cluster.name, next.ordinal);
  const obstacle = renewalObstacle(observation, next);
  if (obstacle !== undefined)
    return wait("RenewalBlocked", `cannot replace the volume of ${name}: ${obstacle}`, RETRY_MS.pod);
  const upgradeWait = waitForPrecedingUpgrade(observation);
  if (upgradeWait) return upgradeWait;
  const { target, startedMs } = operationFor(observation, "Renew", name);
  const renewing = { type: "Renew", phase: "Wait", target, startedMs, attempt: 1 } as const;
  const precondition = pendingPrecondition(observation, next);
  if (precondition !== undefined)
    return wait(
      "RenewingVolume",
      `waiting to replace the volume of ${name}: ${precondition}`,
      RETRY_MS.memberProcess,
      renewing,
    );
  const message = `replacing the volume of ${name}, because ${next.cause}; ${String(others.length)} more to replace`;
  return (
    defragmentToFit(observation, renewing, observation.cluster.newQuotaBytes) ??
    moveLeader(observation, next.voter.id, "RenewingVolume", renewing) ??
    removeVoter(observation, next, renewing, message)
  );
}

/**
 * Removes the voter. The phase RemoveMember is recorded first, which takes the pod out of the client Service and starts
 * the time limit for the new volume.
 */
function removeVoter(
  observation: QuorateObservation,
  { voter, ordinal }: Candidate,
  renewing: Operation,
  message: string,
): Decision {
  const hasBegun =
    observation.recorded.operation?.memberId === voter.id && observation.recorded.operation.phase === "RemoveMember";
  const startedMs = hasBegun ? renewing.startedMs : observation.nowMs;
  const removing = { ...renewing, phase: "RemoveMember", memberId: voter.id, startedMs } as const;
  return !hasBegun || isDraining(observation, ordinal)
    ? wait("RenewingVolume", message, RETRY_MS.memberProcess, removing)
    : act({ kind: "RemoveMember", memberId: voter.id, ordinal }, "RenewingVolume", message, removing);
}

/**
 * Deletes a claim that belongs to no member and was created for an earlier `spec.storage`, for example after a change
 * was reverted.
 */
export function discardSuperseded(observation: QuorateObservation): Decision | undefined {
  const { cluster, claims, members, statefulSet, recorded } = observation;
  if (!statefulSet?.templateObserved || statefulSet.hasOutdatedClaimTemplate === true) return undefined;
  const claim = claims.find(({ ordinal, isOwned, terminating, isSuperseded }) => {
    const isUnused = ordinal < ordinalLimit(observation) && !members.some((member) => member.ordinal === ordinal);
    return isSuperseded === true && isOwned && !terminating && isUnused && !holdsEarlierCopy(observation, ordinal);
  });
  if (!claim) return undefined;
  const name = podName(cluster.name, claim.ordinal);
  const message = `deleting the PVC of ${name}, which is not a member, because it does not match spec.storage`;
  const inFlight = recorded.operation?.target === name ? recorded.operation : operationFor(observation, "Renew", name);
  return act({ kind: "DeleteClaim", ordinal: claim.ordinal, uid: claim.uid }, "RenewingVolume", message, inFlight);
}

/**
 * Lists the voters whose volumes have to be replaced. An unhealthy or damaged voter comes first, because its old volume may be the
 * cause of the failure. The leader comes last.
 */
function candidates(observation: QuorateObservation): readonly Candidate[] {
  const leader = currentLeader(observation);
  const rank = ({ voter }: Candidate): number =>
    isHealthy(observation, voter) && !memberDamage(observation, voter.ordinal)
      ? 1 + Number(voter.id === leader?.id)
      : 0;
  return voters(observation)
    .flatMap((voter) => {
      const claim = claimAt(observation, voter.ordinal);
      if (!claim?.isOwned) return [];
      const cannotExpand = isExpansionUnsupported(observation, claimName(observation.cluster.name, claim.ordinal));
      const cause = claim.renewalCause ?? (cannotExpand ? "its StorageClass cannot expand it" : undefined);
      return cause === undefined ? [] : [{ voter, ordinal: claim.ordinal, cause }];
    })
    .toSorted((a, b) => rank(a) - rank(b) || a.ordinal - b.ordinal);
}

/** Describes what a user has to change before the renewal can continue, if anything. */
function renewalObstacle(observation: QuorateObservation, next: Candidate): string | undefined {
  if (voters(observation).length < MIN_VOTERS)
    return "a renewal needs three members: set spec.replicas to 3, and scale down afterwards";
  const damage = discardObstacle(observation, next.voter);
  if (damage !== undefined) return damage;
  const terminatingClaim = observation.claims.find(({ ordinal, terminating }) => {
    return terminating && ordinal !== next.ordinal && voters(observation).some((voter) => voter.ordinal === ordinal);
  });
  if (!terminatingClaim)
    return (
      dataTooLarge(observation, "Renew", observation.cluster.newQuotaBytes) ??
      templateTooSmall(observation) ??
      nodeObstacle(observation, next) ??
      claimAt(observation, next.ordinal)?.replacementRefusal ??
      podAt(observation, next.ordinal)?.replacementRefusal
    );
  const pod = podName(observation.cluster.name, terminatingClaim.ordinal);
  return `the PVC of ${pod} is being deleted: delete that pod, so that the operator replaces its member first`;
}

/** Describes a condition that must resolve on its own before the member can leave, if there is one. */
function pendingPrecondition(observation: QuorateObservation, next: Candidate): string | undefined {
  const { statefulSet } = observation;
  if (!statefulSet?.templateObserved || statefulSet.hasOutdatedClaimTemplate === true)
    return "the StatefulSet does not have its new claim template yet";
  const ordinal = awaitedOrdinal(observation, next);
  return ordinal === undefined ? undefined : unhealthyPodMessage(observation, ordinal);
}

/** Describes the node that keeps an awaited voter down. */
function nodeObstacle(observation: QuorateObservation, next: Candidate): string | undefined {
  const ordinal = awaitedOrdinal(observation, next);
  return ordinal === undefined ? undefined : nodeProblem(observation, ordinal)?.message;
}

/** Finds another voter that has to serve again before the member can leave. */
function awaitedOrdinal(observation: QuorateObservation, next: Candidate): number | undefined {
  // Removing a voter that is down does not reduce availability. Other voters that are down may need new volumes
  // themselves, so do not wait for them.
  if (!isHealthy(observation, next.voter) && keepsQuorumWithout(observation, next.voter.id)) return undefined;
  const unhealthy = voters(observation).find((voter) => {
    const isServing = isHealthy(observation, voter) && podAt(observation, voter.ordinal)?.ready === true;
    return voter.id !== next.voter.id && !isServing;
  });
  return unhealthy?.ordinal;
}

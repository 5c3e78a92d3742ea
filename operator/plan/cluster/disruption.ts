import { faultsOf } from "./member-pod.ts";
import type { Member, Pod } from "./observation.ts";
import type { Operation } from "./operation.ts";
import { majority } from "./quorum.ts";

/**
 * Computes `minAvailable` of the PodDisruptionBudget: the number of pods that must stay ready so that evictions never
 * break the quorum of a cluster with three or more voters.
 *
 * With one or two voters, one pod may be evicted, or the drain of its node would never end. The cluster is then
 * unavailable until the pod runs elsewhere. `lastCopies` makes an exception for volumes that cannot follow their pods.
 *
 * The result also holds during a membership change, because the budget is written before the change's next step:
 * - A learner that is about to be promoted already counts as a voter.
 * - A voter that is about to leave does not count toward the quorum.
 * - A pod that is still ready after its member was removed does not count toward the quorum either.
 * - A member that was removed to get a new volume counts as a voter that is down.
 */
export function readyPodsToKeep(
  pods: readonly Pod[],
  members: readonly Member[],
  desiredReplicas: number,
  isReplacingVolume = false,
  ordinalLimit = desiredReplicas,
): number {
  const voting = members.filter(({ isLearner }) => !isLearner);
  const hasVoter = (ordinal: number | undefined): boolean => voting.some((voter) => voter.ordinal === ordinal);
  const isJoining = members.some(({ isLearner, ordinal, id }) => {
    const process = pods.find((pod) => pod.ordinal === ordinal)?.process;
    const isUp = process?.kind === "Running" && process.memberId === id && process.healthy;
    // A learner that replaces a voter takes over an existing vote, so it does not add one.
    return isLearner && isUp && !hasVoter(ordinal);
  });
  const readyNonVoters = pods.filter(({ ready, ordinal }) => ready && !hasVoter(ordinal));
  const isLeaving = pods.some(
    ({ ready, ordinal }) => ready && desiredReplicas > 0 && ordinal >= ordinalLimit && hasVoter(ordinal),
  );
  const size = voting.length + (isJoining ? 1 : 0);
  // The leaving voter is ready, so the budget counts it on top of the quorum of the others.
  const votersForLeave = isLeaving ? votersToKeep(size - 1) + 1 : 0;
  const votersNeeded = Math.max(votersToKeep(size), votersForLeave);
  const minAvailable = votersNeeded + readyNonVoters.length;
  if (!isReplacingVolume) return minAvailable;
  const sizeWithRemovedMember = Math.min(desiredReplicas, size + 1);
  return Math.max(minAvailable, votersToKeep(sizeWithRemovedMember));
}

/**
 * Returns the number of ready pods while damage has left at most one of three or more intact, and 0 otherwise. A drain
 * could then destroy the last intact copy. The budget gives way while the operator evicts the member that it replaces.
 */
export function readyPodsToKeepForDamage(pods: readonly Pod[], operation: Operation | undefined): number {
  const ready = pods.filter((pod) => pod.ready);
  const intact = ready.filter((pod) => (faultsOf(pod).damage ?? []).length === 0);
  const isEvicting = operation?.type === "Replace" && ["DeleteClaim", "DeletePod"].includes(operation.phase);
  return ready.length >= 3 && intact.length <= 1 && !isEvicting ? ready.length : 0;
}

/** Returns how many of `size` voters must stay available. */
export function votersToKeep(size: number): number {
  return size <= 2 ? Math.max(0, size - 1) : majority(size);
}

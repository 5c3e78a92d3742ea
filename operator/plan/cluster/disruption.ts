import type { Member, Pod } from "./observation.ts";
import { majority } from "./quorum.ts";

/**
 * How many pods have to stay ready so that evictions never cost three voters or more their quorum. One of two, and a lone
 * one, may always be evicted: a budget that forbids it would hold up the drain of its node for ever, and its data are on the
 * volume. The price is that the cluster does not serve until the pod runs elsewhere.
 *
 * It is right in the middle of a change, too, because it is written before the next step of the change: a learner that is
 * about to get its vote counts already, a voter that is to leave helps nobody any more, and neither does a pod that is still
 * ready after its member was removed.
 */
export function readyPodsToKeep(pods: readonly Pod[], members: readonly Member[], wanted: number): number {
  const voting = members.filter(({ isLearner }) => !isLearner);
  const isVoters = (ordinal: number | undefined): boolean => voting.some((voter) => voter.ordinal === ordinal);
  const joins = members.some(({ isLearner, ordinal, id }) => {
    const process = pods.find((pod) => pod.ordinal === ordinal)?.process;
    const isUp = process?.kind === "Running" && process.memberId === id && process.healthy;
    // A successor takes over a vote that is there already.
    return isLearner && isUp && !isVoters(ordinal);
  });
  const others = pods.filter(({ ready, ordinal }) => ready && !isVoters(ordinal));
  const leaves = pods.some(({ ready, ordinal }) => ready && wanted > 0 && ordinal >= wanted && isVoters(ordinal));
  const size = voting.length + (joins ? 1 : 0);
  return Math.max(votersToKeep(size), leaves ? votersToKeep(size - 1) + 1 : 0) + others.length;
}

/** Of so many voters. */
export function votersToKeep(size: number): number {
  return size <= 2 ? Math.max(0, size - 1) : majority(size);
}

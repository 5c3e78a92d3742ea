import { podName } from "../../../types/names.ts";
import type { Decision } from "../decision.ts";
import { discardObstacle } from "../known-damage.ts";
import { act, operationFor, since } from "../make-decision.ts";
import { claimAt, faultsOf, isHealthy, podAt } from "../member-pod.ts";
import { nodeGoneSinceMs, nodeProblem } from "../node-problem.ts";
import type { Claim } from "../observation.ts";
import { healthyVoters, majority, voters, type QuorateObservation } from "../quorum.ts";
import { replaceDamaged } from "./replace-damaged.ts";
import { holdsEarlierCopy, ordinalLimit } from "../storage/kept-copies.ts";

/**
 * Applies `spec.autoReplace`: deletes the claim of a volume whose Node has been gone for the stated time, or whose data
 * is damaged. The pod then starts with an empty volume, and `repair` replaces its member as after any lost disk.
 */
export function autoReplace(observation: QuorateObservation): Decision | undefined {
  const { nodeGoneForMs, replacesDamaged = false } = observation.cluster;
  if (nodeGoneForMs === undefined && !replacesDamaged) return undefined;
  if (healthyVoters(observation).length < majority(voters(observation).length)) return undefined;
  return recreatePod(observation) ?? deleteStrandedClaim(observation) ?? replaceDamaged(observation);
}

/**
 * Deletes a pending pod that has lost its claim. The StatefulSet controller creates a new claim with the next pod. The
 * recorded operation does not identify that pod, because another repair may have overwritten it.
 */
function recreatePod(observation: QuorateObservation): Decision | undefined {
  const pod = observation.pods.find(({ ordinal, isUnscheduled, terminating }) => {
    const hasClaim = claimAt(observation, ordinal)?.terminating === false;
    return isUnscheduled === true && !terminating && !hasClaim && ordinal < ordinalLimit(observation);
  });
  if (!pod) return undefined;
  const message = `re-creating ${pod.name}, so that it gets a new volume`;
  const step = { kind: "DeletePod", name: pod.name, uid: pod.uid } as const;
  return act(step, "ReplacingMember", message, operationFor(observation, "Replace", pod.name));
}

function deleteStrandedClaim(observation: QuorateObservation): Decision | undefined {
  const { nodeGoneForMs = Infinity } = observation.cluster;
  for (const claim of observation.claims) {
    const { ordinal, uid, node } = claim;
    const goneSinceMs = nodeGoneSinceMs(observation, ordinal);
    if (!node || goneSinceMs === undefined || observation.nowMs - goneSinceMs < nodeGoneForMs) continue;
    if (!isStranded(observation, claim) || isAnotherMemberChanging(observation, ordinal)) continue;
    // The Node may still return with the only intact copy.
    const voter = voters(observation).find((candidate) => candidate.ordinal === ordinal);
    if (voter && discardObstacle(observation, voter) !== undefined) continue;
    const name = podName(observation.cluster.name, ordinal);
    const message = `deleting the PVC of ${name}, because the node ${node.name} has been gone ${since(goneSinceMs)}`;
    const replacing = operationFor(observation, "Replace", name);
    return act({ kind: "DeleteClaim", ordinal, uid }, "ReplacingMember", message, replacing);
  }
  return undefined;
}

/** Checks that no pod uses the claim. A pod that is bound to a node may still run, even if its Node was deleted. */
function isStranded(observation: QuorateObservation, { ordinal, isOwned, terminating }: Claim): boolean {
  const isForMember = ordinal < ordinalLimit(observation) && !holdsEarlierCopy(observation, ordinal);
  return isOwned && !terminating && isForMember && !podAt(observation, ordinal)?.node;
}

/**
 * Checks whether another member may be in the middle of its own replacement. That is so for every unhealthy voter,
 * unless a lost node explains its state, or damage whose replacement has not begun.
 */
function isAnotherMemberChanging(observation: QuorateObservation, ordinal: number): boolean {
  const { operation } = observation.recorded;
  const isRenewing = operation?.type === "Renew" && voters(observation).length < observation.cluster.desired;
  if (isRenewing && operation.target !== podName(observation.cluster.name, ordinal)) return true;
  return voters(observation).some((voter) => {
    if (voter.ordinal === undefined || voter.ordinal === ordinal || isHealthy(observation, voter)) return false;
    if (faultsOf(podAt(observation, voter.ordinal)).refusesToStart)
      return claimAt(observation, voter.ordinal)?.terminating !== false;
    return nodeProblem(observation, voter.ordinal)?.reason === undefined;
  });
}

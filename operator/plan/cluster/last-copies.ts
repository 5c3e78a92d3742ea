import { podName } from "../../types/names.ts";
import { podAt } from "./member-pod.ts";
import type { Claim, Observation, Pod } from "./observation.ts";
import { voters } from "./quorum.ts";
import { claimsWithRole } from "./storage/volume-role.ts";

/** Copies of the data that drains could destroy, although the budget for the quorum allows those drains. */
export interface LastCopies {
  /** The pods that run on them. */
  readonly pods: readonly Pod[];
  /** The nodes whose drains wait. It is empty while one of two nodes may still be drained. */
  readonly blockedNodes: readonly string[];
  /** How many pods must stay ready. */
  readonly minAvailable: number;
}

/**
 * Finds the last copies of the data, if none can move to another node. A drain often ends with the deletion of the node,
 * so the budget keeps one of their pods, even while that is not ready. A volume that the operator cannot read may be local.
 */
export function lastCopies(observation: Observation): LastCopies | undefined {
  const copies = voterClaims(observation).filter(({ node }) => node?.state !== "Gone");
  if (copies.length === 0 || copies.some(({ node, isVolumeUnknown }) => !node && !isVolumeUnknown)) return undefined;
  const pods = copies.flatMap(({ ordinal }) => podAt(observation, ordinal) ?? []).filter(isOnNode);
  const nodes = [...new Set(pods.flatMap(({ node }) => node?.name ?? []))];
  if (nodes.length > 1 && copies.length > 2) return undefined;
  // The eviction of one of two voters costs the quorum. That would stop the growth to three, and it would not end the drain
  // of a node that has both.
  const needed = observation.cluster.desired > 2 || (nodes.length === 1 && pods.length === 2) ? 2 : 1;
  const others = observation.pods.filter((pod) => pod.ready && !pods.includes(pod) && !pod.terminating);
  return { pods, blockedNodes: nodes.length > needed ? [] : nodes, minAvailable: needed + others.length };
}

function isOnNode({ node, terminating }: Pod): boolean {
  return node !== undefined && !terminating;
}

/** Lists the claims of the voters, or of the seed. The members of an etcd that is taken over have copies too. */
function voterClaims(observation: Observation): readonly Claim[] {
  const { cluster, members, recorded } = observation;
  const ordinals = voters(observation).map(({ ordinal }) => ordinal);
  if (ordinals.includes(undefined)) return [];
  if (members) return observation.claims.filter(({ ordinal }) => ordinals.includes(ordinal));
  const learners = (recorded.members ?? []).filter(({ role }) => role === "Learner").map(({ name }) => name);
  return claimsWithRole(observation, "Member", "Seed", "AwaitingAdoption").filter(
    ({ ordinal }) => !learners.includes(podName(cluster.name, ordinal)),
  );
}

import type { HexId } from "../../types/hex-id.ts";
import { isHealthy, isProbedExternal } from "./member-pod.ts";
import type { Member, Observation } from "./observation.ts";
import { unconfirmedQuorum } from "./unconfirmed-quorum.ts";
import { dependsOnPartner } from "./partner/observed-partner.ts";

/**
 * An observation of a cluster that has a quorum of healthy voters. The rules that change the membership take this type,
 * so they cannot run without a quorum.
 */
export interface QuorateObservation extends Observation {
  readonly members: readonly Member[];
}

/**
 * Checks whether the member list is known and a majority of the voters is healthy. Voters that are not pods of this
 * cluster count as healthy unless the operator has probed them, because a quorum has confirmed the list itself. A standby
 * needs only that list.
 */
export function hasQuorum(observation: Observation): observation is QuorateObservation {
  if (dependsOnPartner(observation)) return observation.members !== undefined;
  const all = voters(observation);
  const unmanaged = all.filter((voter) => voter.ordinal === undefined && !isProbedExternal(voter));
  return healthyVoters(observation).length + unmanaged.length >= majority(all.length);
}

/** Checks whether the cluster may have a quorum. Nothing that discards data may be offered or begun while it does. */
export function mayHaveQuorum(observation: Observation): boolean {
  return hasServingQuorum(observation) || unconfirmedQuorum(observation) !== undefined;
}

/** Checks whether any member has a quorum, even if the operator cannot reach the voters that form it. */
export function hasServingQuorum({ members, pods }: Observation): boolean {
  return (
    members !== undefined ||
    pods.some(({ process }) => {
      const isVoter = process.kind === "LoginRequired" || (process.kind === "Running" && !process.isLearner);
      return isVoter && process.healthy;
    })
  );
}

/** Returns the size of a quorum among `size` voters, which is the smallest number that is more than half. */
export function majority(size: number): number {
  return Math.floor(size / 2) + 1;
}

/** Returns the voting members, or an empty list if the member list is unknown. */
export function voters({ members = [] }: Observation): readonly Member[] {
  return members.filter((member) => !member.isLearner);
}

/** Returns the voters that are running and report that they are healthy. */
export function healthyVoters(observation: Observation): readonly Member[] {
  return voters(observation).filter((voter) => isHealthy(observation, voter));
}

/** Checks whether a majority of the remaining voters is healthy without `removedId`. A standby needs one healthy copy. */
export function keepsQuorumWithout(observation: Observation, removedId: HexId): boolean {
  const healthy = healthyVoters(observation).filter((voter) => voter.id !== removedId);
  return healthy.length >= (dependsOnPartner(observation) ? 1 : majority(voters(observation).length - 1));
}

/**
 * Checks whether the healthy voters are still a majority after one more member is added, counting the new member as
 * down. The server makes the same check (etcd's strict reconfiguration check). A single member may always grow to two,
 * or no cluster could grow at all.
 */
export function keepsQuorumWithOneMore(observation: Observation): boolean {
  const size = voters(observation).length;
  return dependsOnPartner(observation) || size === 1 || healthyVoters(observation).length >= majority(size + 1);
}

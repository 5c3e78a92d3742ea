import { ordinalsForMembers } from "../../../types/cluster/ordinal-limit.ts";
import type { Claim, Observation, Pod } from "../observation.ts";
import { claimsWithRole } from "./volume-role.ts";

/** Lists the claims that stay until a person releases them, because they may hold the last copy of a write. */
export function keptCopies(observation: Observation): readonly Claim[] {
  return claimsWithRole(observation, "Kept");
}

/** Finds the claim that keeps the standby's data after a failover in place, until a second member has that data. */
export function oldCopy(observation: Observation): Claim | undefined {
  return claimsWithRole(observation, "OldCopy")[0];
}

/** Lists the claims of both kinds, the old copy first. Their pods wait, and run no member. */
export function earlierCopies(observation: Observation): readonly Claim[] {
  return [oldCopy(observation) ?? [], keptCopies(observation)].flat();
}

/** Checks whether the volume at an ordinal is one of these copies. */
export function holdsEarlierCopy(observation: Observation, ordinal: number): boolean {
  return earlierCopies(observation).some((claim) => claim.ordinal === ordinal);
}

/** Returns the pods that run a member, or are meant to. */
export function memberPods(observation: Observation): readonly Pod[] {
  return observation.pods.filter(({ ordinal }) => !holdsEarlierCopy(observation, ordinal));
}

/** Returns the number of the StatefulSet's replicas that run a member, or are meant to. */
export function memberReplicas(observation: Observation): number | undefined {
  const replicas = observation.statefulSet?.replicas;
  return replicas && replicas - earlierCopies(observation).filter(({ ordinal }) => ordinal < replicas).length;
}

/** Returns the first ordinal at which no member belongs. Without copies, that is `spec.replicas`. */
export function ordinalLimit(observation: Observation): number {
  const kept = keptCopies(observation).map(({ ordinal }) => ordinal);
  const old = oldCopy(observation)?.ordinal;
  return ordinalsForMembers(observation.cluster.desired, { kept, old });
}

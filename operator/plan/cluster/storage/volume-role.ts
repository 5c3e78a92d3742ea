import type { Claim, Observation } from "../observation.ts";
import { podAt } from "../member-pod.ts";

/**
 * What a volume is to the cluster. A claim that is being deleted keeps its role.
 * - Seed: the first member of the new data starts on it.
 * - Kept: it may hold the last copy of a write, and stays until a person releases it.
 * - AwaitingAdoption, Foreign: an earlier EtcdCluster left it, and this one adopts it, or leaves it alone.
 * - OldCopy: it has the standby's data after a failover, until a second member has that data.
 * - Former: it has a row in the replacement that is in progress.
 * - Member: it has a member's data, or nothing shows that it is Empty.
 */
export type VolumeRole = "Seed" | "Kept" | "AwaitingAdoption" | "Foreign" | "OldCopy" | "Empty" | "Former" | "Member";

/** Gives a volume its role, from the claim's marks, the status and what its pod reports. */
export function volumeRole(observation: Observation, claim: Claim): VolumeRole {
  const { members = [], replacement, recorded } = observation;
  const { ordinal, uid, isKept, isOwned } = claim;
  if (ordinal === replacement?.ordinal) return "Seed";
  const hasMember = members.some((member) => member.ordinal === ordinal);
  if (isKept && !hasMember) return "Kept";
  if (!isOwned) return isAdoptionTarget(observation, claim) ? "AwaitingAdoption" : "Foreign";
  if (uid === (replacement ? replacement.oldCopyUID : recorded.oldCopyUid) && !hasMember) return "OldCopy";
  if (isEmpty(observation, claim)) return "Empty";
  return !hasMember && replacement?.volumes.some((row) => row.uid === uid) ? "Former" : "Member";
}

/** Lists the claims that have one of these roles, and are not being deleted. */
export function claimsWithRole(observation: Observation, ...roles: readonly VolumeRole[]): readonly Claim[] {
  return observation.claims.filter((claim) => !claim.terminating && roles.includes(volumeRole(observation, claim)));
}

/** Returns the first ordinal at which a new pod would mount a former volume. */
export function firstFormerOrdinal(observation: Observation): number {
  return observation.claims.find((claim) => volumeRole(observation, claim) === "Former")?.ordinal ?? Infinity;
}

/**
 * Checks whether a claim is known to hold no data. A volume that has lost only its log still has a database. A kept claim
 * once had data, so it is pending only if it was created again for that volume. The seed of a replacement also reports
 * its volume as empty while the new data lies beside the old, and it may outlive a rollback.
 */
export function isEmpty(observation: Observation, { ordinal, unbound, isKept }: Claim): boolean {
  const { process, isForFormerData } = podAt(observation, ordinal) ?? {};
  const mayBePrepared = isForFormerData === true || ordinal === observation.replacement?.ordinal;
  if (process?.kind === "Waiting" && process.volume === "Empty" && !mayBePrepared) return true;
  return unbound?.phase === "Pending" && !unbound.hasSource && !isKept;
}

/**
 * Checks whether a claim is part of the adoption. This uses the claim's label, because the volume's owner file may name
 * an even earlier EtcdCluster.
 */
export function isAdoptionTarget({ cluster }: Observation, claim: Claim | undefined): boolean {
  return claim !== undefined && cluster.adopt !== undefined && (claim.isOwned || claim.formerUid === cluster.adopt);
}

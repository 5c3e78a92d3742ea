import type { Decision } from "../decision.ts";
import { memberDamage } from "../member-damage.ts";
import type { QuorateObservation } from "../quorum.ts";
import { hasNoSpaceAlarm, LOW_SPACE_SHARE, shareInUse, sizedVoters, type SizedVoter } from "./member-space.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";

/** The minimum share of the database that a routine defragmentation must be able to free. */
const MIN_RECLAIMABLE_SHARE = 0.2;
/** The operator disarms NOSPACE only if every member is below this share of its quota. */
const DISARM_SHARE = 0.9;

/**
 * Defragments one member at a time, and then disarms NOSPACE. It never compacts. The
 * members keep serving throughout, so the status keeps the reason and the message of `decision`.
 */
export function freeSpace(observation: QuorateObservation, decision: Decision): Decision {
  const members = sizedVoters(observation);
  const isBusyOrUnknown = members.some(({ space }) => space?.isDefragmenting !== false);
  if (observation.cluster.defragment !== "Automatic" || isBusyOrUnknown) return decision;
  const areWritesBlocked = members.some(hasNoSpaceAlarm);
  // Another change may wait indefinitely, and must not keep writes blocked meanwhile.
  if (decision.step.kind !== "None" && !(areWritesBlocked && decision.step.kind === "Wait")) return decision;

  const due = members.filter((member) => member.healthy && isWorthDefragmenting(observation, member, areWritesBlocked));
  const next = due.find(({ isLeader }) => !isLeader) ?? due[0];
  if (next) return { ...decision, step: { kind: "Defragment", pod: next.pod.name, ordinal: next.pod.ordinal } };

  const hasFreeSpace = members.every((member) => member.dbSize < DISARM_SHARE * member.dbSizeQuota);
  const isMemoryFull = members.some(({ space }) => space?.isMemoryFull === true);
  return areWritesBlocked && hasFreeSpace && !isMemoryFull && !dependsOnPartner(observation)
    ? { ...decision, step: { kind: "DisarmNoSpace" } }
    : decision;
}

function isWorthDefragmenting(observation: QuorateObservation, member: SizedVoter, areWritesBlocked: boolean): boolean {
  const { dbSize, dbSizeInUse, dbSizeQuota, space } = member;
  if (space?.hasDefragmentationFailed === true) return false;
  const unblocks = areWritesBlocked && dbSize >= DISARM_SHARE * dbSizeQuota && shareInUse(member) < DISARM_SHARE;
  // A damaged member rewrites its files only if the cluster's writes depend on that.
  if (memberDamage(observation, member.pod.ordinal)) return unblocks;
  return (
    unblocks || (dbSize >= LOW_SPACE_SHARE * dbSizeQuota && dbSize - dbSizeInUse >= MIN_RECLAIMABLE_SHARE * dbSize)
  );
}

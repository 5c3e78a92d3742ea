import { memberDamage } from "./member-damage.ts";
import { claimAt, faultsOf, hasFreshVolume, memberName, podAt } from "./member-pod.ts";
import type { Member, Observation, Pod } from "./observation.ts";
import { healthyVoters, voters } from "./quorum.ts";

/** Returns the voters with known damage. */
export function damagedVoters(observation: Observation): readonly Member[] {
  return voters(observation).filter(({ ordinal }) => memberDamage(observation, ordinal));
}

/** Returns the healthy voters without known damage. Only these can serve every request. */
export function intactVoters(observation: Observation): readonly Member[] {
  return healthyVoters(observation).filter(({ ordinal }) => !memberDamage(observation, ordinal));
}

/**
 * Explains why known damage forbids discarding a voter's data. Members that are damaged in different records may hold
 * all data between them, so none is discarded unless an intact voter stays. An intact voter leaves only after the
 * damaged ones.
 */
export function discardObstacle(observation: Observation, voter: Member): string | undefined {
  const [damaged] = damagedVoters(observation);
  const pod = podAt(observation, voter.ordinal);
  if (!damaged || (pod && hasFreshVolume(pod))) return undefined;
  const intact = intactVoters(observation);
  if (intact.some(({ id }) => id === voter.id)) return replaceFirst(observation, damaged);
  const isCopyKept = intact.some(({ ordinal }) => claimAt(observation, ordinal)?.terminating !== true);
  return isCopyKept ? undefined : "no other healthy voter has intact data on a PVC that stays";
}

/** Checks whether a healthy voter can send a snapshot. Damage in the WAL does not prevent that. */
export function canSendSnapshot(observation: Observation, { ordinal }: Member): boolean {
  return (faultsOf(podAt(observation, ordinal)).damage ?? []).every(({ file }) => file.endsWith(".wal"));
}

/** Explains why known damage forbids restarting a pod whose member runs. */
export function restartObstacle(observation: Observation, { name, ordinal }: Pod): string | undefined {
  if (memberDamage(observation, ordinal))
    return `${name} has damaged data and may not start again: replace or salvage that member first`;
  const [damaged] = damagedVoters(observation);
  if (!damaged || intactVoters(observation).some((voter) => voter.ordinal !== ordinal)) return undefined;
  return `${name} has the only intact copy, and ${replaceFirst(observation, damaged)}`;
}

function replaceFirst(observation: Observation, damaged: Member): string {
  return `${memberName(observation, damaged)} has damaged data: replace that member first`;
}

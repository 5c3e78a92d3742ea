import { compareSnapshots, containsLog, type SnapshotPosition } from "../../../types/backup/snapshot-position.ts";
import type { RunningMember } from "../../../types/cluster/running-member.ts";
import { hasOwnCorruptAlarm } from "../../../types/cluster/corrupt-alarm.ts";
import { memberDamage } from "../member-damage.ts";
import type { Observation, Pod } from "../observation.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";
import { memberPods, memberReplicas } from "../storage/kept-copies.ts";

/** The pod of a running member, which can provide a snapshot even without a quorum. */
export interface Survivor extends Pod {
  readonly process: RunningMember;
}

/**
 * Lists the running voters that a recovery can rebuild the cluster from, the most up-to-date one first. Damaged ones
 * come last, because they would refuse the snapshot. Before them come those that a CORRUPT alarm names.
 */
export function survivors(observation: Observation): readonly Survivor[] {
  const rank = ({ ordinal, process }: Survivor): number =>
    memberDamage(observation, ordinal) ? 2 : Number(hasOwnCorruptAlarm(process));
  return runningMembers(observation)
    .filter(({ process }) => !process.isLearner)
    .toSorted((a, b) => rank(a) - rank(b));
}

/**
 * Lists the running voters and learners, the most up-to-date one first. The commit indexes break a tie of the logs. A
 * member's current term comes last, because a later term alone does not imply newer data.
 */
export function runningMembers(observation: Observation): readonly Survivor[] {
  const { pods, partner } = observation;
  // Logs of two histories cannot be compared. A standby that has both fails over to the one that the primary lacks.
  const diverged = dependsOnPartner(observation) ? (partner?.diverged ?? []) : [];
  const candidates = diverged.length > 0 ? pods.filter(({ name }) => diverged.includes(name)) : pods;
  const running = candidates.filter((pod): pod is Survivor => pod.process.kind === "Running" && !pod.terminating);
  return running.toSorted(
    ({ process: a }, { process: b }) => compareMembers(b, a) || b.raftIndex - a.raftIndex || b.raftTerm - a.raftTerm,
  );
}

/** Checks whether a member has newer data than another one. */
export function isAhead(member: RunningMember, other: RunningMember): boolean {
  return compareMembers(member, other) > 0;
}

/** Checks whether a member has every write of another one. A log that ends in a later term may have replaced entries. */
export function hasAllWritesOf(member: RunningMember, other: RunningMember): boolean {
  if (member.lastEntry && other.lastEntry && containsLog(positionOf(member), positionOf(other))) return true;
  return !isAhead(other, member) && member.revision >= other.revision;
}

/** A member that has started between two probes has not reported its log yet. Only its commits are known. */
function compareMembers(a: RunningMember, b: RunningMember): number {
  if (a.lastEntry && b.lastEntry) return compareSnapshots(positionOf(a), positionOf(b));
  return a.raftIndex - b.raftIndex || a.revision - b.revision;
}

function positionOf({ clusterId, revision, lastEntry }: RunningMember): SnapshotPosition {
  return { clusterId, revision, raftTerm: lastEntry?.term ?? 0, raftIndex: lastEntry?.index ?? 0 };
}

/** Checks whether enough voters are running to elect a leader, in which case no data is lost. */
export function majoritySurvives(observation: Observation): boolean {
  if (dependsOnPartner(observation)) return false;
  const size = memberReplicas(observation) ?? memberPods(observation).length;
  // Either count may be too small: lost members may have no pods, and the status may not record the newest voter yet.
  return survivors(observation).length > Math.max(size, observation.recorded.voters ?? 0) / 2;
}

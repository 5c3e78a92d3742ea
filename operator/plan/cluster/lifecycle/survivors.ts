import type { RunningMember } from "../../../types/cluster/running-member.ts";
import type { Observation, Pod } from "../observation.ts";

/** The pod of a running member, which can provide a snapshot even without a quorum. */
export interface Survivor extends Pod {
  readonly process: RunningMember;
}

/** Lists the running voters that a recovery can rebuild the cluster from, the most up-to-date one first. */
export function survivors(observation: Observation): readonly Survivor[] {
  return runningMembers(observation).filter(({ process }) => !process.isLearner);
}

/** Voters and learners, the one that knows most first. That goes by what is committed: a later term alone says nothing. */
export function runningMembers({ pods }: Observation): readonly Survivor[] {
  return pods
    .filter((pod): pod is Survivor => pod.process.kind === "Running" && !pod.terminating)
    .toSorted(({ process: a }, { process: b }) => b.raftIndex - a.raftIndex || b.raftTerm - a.raftTerm);
}

/** Whether enough of them run to elect a leader, which loses nothing. */
export function majoritySurvives(observation: Observation): boolean {
  const { statefulSet, pods, recorded } = observation;
  // Either may be too small: lost members may have no pods, and the last voter may have joined unrecorded.
  return survivors(observation).length > Math.max(statefulSet?.replicas ?? pods.length, recorded.voters ?? 0) / 2;
}

/** One entry of the member list. */
export interface ListedMember {
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
  readonly peerUrl: string;
}

/** The status that a server process reported. */
export interface ProcessStatus {
  readonly memberId: string;
  readonly clusterId: string;
  readonly isLeader: boolean;
  /** Whether the member currently has a leader. */
  readonly hasLeader: boolean;
  readonly raftTerm: number;
}

/** The state of one pod at one point in time. */
export interface ObservedPod {
  readonly name: string;
  readonly uid: string;
  readonly isReady: boolean;
  readonly isTerminating: boolean;
  /** Whether the scenario itself deletes or breaks this pod. */
  readonly isStoppedByScenario: boolean;
  /** Undefined if the process did not respond. */
  readonly process?: ProcessStatus;
}

/** The state of one cluster at one point in time. The invariants are checked against a series of observations. */
export interface Observation {
  readonly atMs: number;
  readonly desiredReplicas: number;
  readonly isDeleting: boolean;
  readonly generation: number;
  readonly observedGeneration?: number;
  /** Whether the status has the condition Available=True. */
  readonly isAvailable: boolean;
  readonly recordedClusterId?: string;
  readonly pods: readonly ObservedPod[];
  /** The result of a linearizable member list request. Undefined if no member responded. */
  readonly members?: readonly ListedMember[];
  /** The cluster ID in the header of the member list response. */
  readonly listedClusterId?: string;
  /** Whether a linearizable read succeeded on any member. */
  readonly isReadable: boolean;
}

/** Returns the members that are not learners. */
export function votingMembers({ members = [] }: Observation): readonly ListedMember[] {
  return members.filter(({ isLearner }) => !isLearner);
}

/** Formats the time since the first observation, in seconds. */
export function formatElapsed(
  observation: Pick<Observation, "atMs">,
  first: Pick<Observation, "atMs"> | undefined,
): string {
  return `${((observation.atMs - (first ?? observation).atMs) / 1000).toFixed(1)} s`;
}

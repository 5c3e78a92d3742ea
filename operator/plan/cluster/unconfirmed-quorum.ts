import { isOutOfReach, ordinalsWithoutPod, unhealthyPodMessage } from "./member-pod.ts";
import type { Observation, Pod } from "./observation.ts";

/** Why the operator sees no healthy majority, although nothing shows that the quorum is lost. */
export interface UnconfirmedQuorum {
  readonly reason: "MembersUnreachable" | "NoLeader" | "MemberUnhealthy";
  readonly message: string;
}

/**
 * Explains a missing majority of healthy voters that is not a lost quorum, or returns undefined if the quorum is lost.
 *
 * The kubelets are a second witness. A pod is ready while its member serves linearizable reads, and the probe does not
 * cross the network. It tolerates one failure, so it also outlasts an election.
 */
export function unconfirmedQuorum(observation: Observation): UnconfirmedQuorum | undefined {
  const { pods, recorded } = observation;
  if (recorded.clusterId === undefined) return undefined;
  const unreachable = pods.filter((pod) => isOutOfReach(pod) || mayVoteFromSilentNode(observation, pod));
  const responding = pods.filter((pod) => isServing(pod) || isReadyAndResponding(pod));
  if (!isMajority(observation, responding.length + unreachable.length)) return undefined;
  const others = pods.filter((pod) => !isServing(pod)).map(({ ordinal }) => ordinal);
  const problems = [...others, ...ordinalsWithoutPod(observation)].map((ordinal) =>
    unhealthyPodMessage(observation, ordinal),
  );
  if (unreachable.length > 0 && isMajority(observation, pods.filter(isServing).length + unreachable.length)) {
    const summary = "the operator cannot reach a majority of the members, and nothing shows that they have failed";
    return { reason: "MembersUnreachable", message: [summary, ...problems].join("; ") };
  }
  const hasLeader = responding.some(({ process }) => process.kind === "Running" && process.isLeader);
  return hasLeader
    ? { reason: "MemberUnhealthy", message: problems.join("; ") }
    : { reason: "NoLeader", message: ["waiting for the voters to elect a leader", ...problems].join("; ") };
}

function isServing({ process, terminating }: Pod): boolean {
  const isVoter = process.kind === "LoginRequired" || (process.kind === "Running" && !process.isLearner);
  return isVoter && process.healthy && !terminating;
}

function isReadyAndResponding({ ready, process }: Pod): boolean {
  return ready && "healthy" in process;
}

/** Kubernetes marks the pods of a silent node as not ready without asking them. A confirmed member list outweighs that. */
function mayVoteFromSilentNode({ members = [] }: Observation, { ordinal, process, node, problem }: Pod): boolean {
  const isVoter = members.some((member) => member.ordinal === ordinal && !member.isLearner);
  const isNodeSilent = node?.state === "Unreachable" || node?.state === "Unknown";
  return isVoter && isNodeSilent && process.kind === "Unreachable" && problem === undefined;
}

/** Checks whether this many pods form a majority. In a takeover, the voters of the other etcd complete it. */
function isMajority({ members, recorded, statefulSet, takeOver }: Observation, podCount: number): boolean {
  const replicas = statefulSet?.replicas ?? 0;
  // The status may still count a voter that the last step has removed.
  const recordedSize = (recorded.voters ?? replicas) - Number(recorded.operation?.phase === "RemoveMember");
  const size = members?.filter(({ isLearner }) => !isLearner).length ?? recordedSize;
  const external = members
    ? members.filter(({ isLearner, source }) => !isLearner && source?.kind === "Running" && source.healthy).length
    : Math.max(0, takeOver ? size - replicas : 0);
  return podCount > 0 && podCount + external > size / 2;
}

import { formatElapsed, votingMembers, type Observation } from "./observation.ts";

/** A cluster with fewer voters cannot tolerate losing one, so a restart causes an unavoidable outage. */
const MIN_FAULT_TOLERANT_VOTERS = 3;

/**
 * Checks invariant I3: after every step of the operator, the healthy voters form a quorum. Returns the violations.
 *
 * A step is detected when a voter is added or removed, or when a voter's pod stops and the scenario did not stop it.
 * Hibernation and deletion are exempt, because they stop all pods on purpose. Stopping a pod is also exempt if the
 * cluster has fewer than three voters.
 */
export function quorumPreserved(observations: readonly Observation[]): readonly string[] {
  const violations: string[] = [];
  let before: Observation | undefined;
  for (const [index, observation] of observations.entries()) {
    if (before && observation.desiredReplicas > 0 && !observation.isDeleting) {
      const step = stepBetween(before, observation);
      const problem = step && quorumProblem(before, observation, step, observations[index + 1]);
      if (step && problem !== undefined)
        violations.push(`${formatElapsed(observation, observations[0])}: ${step.text}, and ${problem}`);
    }
    before = observation.members ? observation : before && { ...observation, members: before.members ?? [] };
  }
  return violations;
}

interface OperatorStep {
  readonly text: string;
  readonly isPodStop: boolean;
}

function stepBetween(before: Observation, after: Observation): OperatorStep | undefined {
  const currentVoters = votingMembers(after.members ? after : before);
  const stoppedPod = before.pods.find(({ uid, name, isTerminating, isStoppedByScenario, isReady, process }) => {
    // Stopping a pod that is neither responsive nor ready does not reduce availability.
    if (!isReady && !process) return false;
    if (isTerminating || isStoppedByScenario || !currentVoters.some(({ peerUrl }) => isPeerUrlOfPod(peerUrl, name)))
      return false;
    return after.pods.find((pod) => pod.uid === uid)?.isTerminating ?? true;
  });
  if (stoppedPod) return { text: `the operator stopped ${stoppedPod.name}`, isPodStop: true };
  const previousIds = new Set(votingMembers(before).map(({ id }) => id));
  const currentIds = new Set(currentVoters.map(({ id }) => id));
  const added = [...currentIds].filter((id) => !previousIds.has(id)).map((id) => `+${id}`);
  const removed = [...previousIds].filter((id) => !currentIds.has(id)).map((id) => `-${id}`);
  if (added.length + removed.length === 0 || previousIds.size === 0) return undefined;
  return { text: `the operator changed the voters (${[...added, ...removed].join(" ")})`, isPodStop: false };
}

/**
 * Returns a message if too few voters are healthy after the step. A voter counts as healthy if its pod is not
 * terminating and its process reported a leader just before or just after the step. A new voter has until the next
 * observation, because it can be promoted before the observer has connected to it.
 */
function quorumProblem(
  before: Observation,
  after: Observation,
  { isPodStop }: OperatorStep,
  next = after,
): string | undefined {
  const voters = votingMembers(after.members ? after : before);
  if (isPodStop && voters.length < MIN_FAULT_TOLERANT_VOTERS) return undefined;
  const healthy = voters.filter(({ id }) => {
    const isNew = !votingMembers(before).some((voter) => voter.id === id);
    const pods = [before, after, isNew ? next : after].flatMap((observation) =>
      observation.pods.filter(({ process }) => process?.memberId === id),
    );
    const currentPod = after.pods.find(({ uid }) => pods.some((pod) => pod.uid === uid));
    return currentPod !== undefined && !currentPod.isTerminating && pods.some(({ process }) => process?.hasLeader);
  });
  const quorumSize = Math.floor(voters.length / 2) + 1;
  return healthy.length >= quorumSize
    ? undefined
    : `${String(healthy.length)} of ${String(voters.length)} voters are healthy, ${String(quorumSize)} are needed`;
}

/** Returns whether the peer URL belongs to the pod. */
function isPeerUrlOfPod(peerUrl: string, pod: string): boolean {
  return peerUrl.startsWith(`http://${pod}.`);
}

import { podName } from "../../../types/names.ts";
import { RETRY_MS, act, operationFor, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { restartObstacle } from "../known-damage.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, unhealthyPodMessage, isHealthy, currentLeader, podAt } from "../member-pod.ts";
import { moveLeader } from "../membership/move-leader.ts";
import { stalledForMs } from "../member-progress.ts";
import type { Member, Pod } from "../observation.ts";
import { type QuorateObservation, voters } from "../quorum.ts";
import { lossOnRestart } from "./restart-outdated.ts";
import { awaitTemplateFit, blockRestart } from "./template-fit.ts";

/**
 * How long a restarted pod may make no progress before the rollout is reported as stalled. The rollout keeps
 * waiting either way.
 */
const STALLED_AFTER_MS = 120_000;
/**
 * The same limit for a pod that is pulling its image or loading its data, and reports no problem. It matches a
 * Deployment's progress deadline.
 */
const SLOW_START_MS = 600_000;

/**
 * Plans a rolling update. Outdated pods restart one at a time: followers first, then the leader after it has
 * transferred leadership. All voters must be healthy before the next restart, so at most one is down, and the first pod
 * that does not come back halts the rollout. A cluster of one or two members has no voter to spare, so a restart causes
 * a short, unavoidable outage.
 */
export function rollout(observation: QuorateObservation): Decision | undefined {
  const { statefulSet, recorded } = observation;
  if (!statefulSet?.templateObserved) {
    const message = "waiting for the StatefulSet controller to observe the current pod template";
    return wait("RolloutInProgress", message, RETRY_MS.memberProcess, recorded.operation);
  }
  const blocked = awaitTemplateFit(observation);
  if (blocked) return blocked;
  const outdated = voters(observation).flatMap((voter) => {
    const pod = podAt(observation, voter.ordinal);
    return pod && !pod.upToDate ? [{ voter, pod }] : [];
  });
  const isInProgress = outdated.length > 0 || recorded.operation?.type === "Rollout";
  if (!isInProgress) return undefined;
  return awaitHealthyVoters(observation) ?? restartNext(observation, outdated);
}

interface OutdatedVoter {
  readonly voter: Member;
  readonly pod: Pod;
}

function awaitHealthyVoters(observation: QuorateObservation): Decision | undefined {
  const unhealthy = voters(observation).find((voter) => {
    const pod = podAt(observation, voter.ordinal);
    // The operator may be unable to log in until this pod restarts with the current template.
    if (pod?.process.kind === "LoginRequired" && pod.process.healthy && !pod.upToDate) return false;
    return !isHealthy(observation, voter) || pod?.ready !== true;
  });
  if (unhealthy?.ordinal === undefined) return undefined;
  const inFlight = observation.recorded.operation;
  const pod = podAt(observation, unhealthy.ordinal);
  const isStalled =
    stalledForMs(observation, unhealthySinceMs(observation, unhealthy.ordinal), [pod]) >=
    (pod && isStarting(pod) ? SLOW_START_MS : STALLED_AFTER_MS);
  const message = `the rollout is ${isStalled ? "stalled" : "waiting"}: ${unhealthyPodMessage(observation, unhealthy.ordinal)}`;
  return wait(isStalled ? "RolloutStalled" : "RolloutInProgress", message, RETRY_MS.memberProcess, inFlight);
}

/**
 * Returns the time at which a member became unhealthy. The pod's Ready condition lags behind the member's health. While
 * the condition is still True, its timestamp shows when the pod became ready, so the time comes from the cluster's
 * status instead.
 */
function unhealthySinceMs(observation: QuorateObservation, ordinal: number): number {
  const { nowMs, recorded, cluster } = observation;
  const pod = podAt(observation, ordinal);
  if (pod && !pod.ready) return pod.sinceMs;
  const memberStatus = recorded.members?.find(({ name }) => name === podName(cluster.name, ordinal));
  const since =
    memberStatus?.healthy === false ? (memberStatus.lastContactTime ?? memberStatus.lastTransitionTime) : undefined;
  return since === undefined ? nowMs : Date.parse(since);
}

function isStarting({ process, problem, unresponsiveSinceMs, terminating, upToDate }: Pod): boolean {
  if (problem !== undefined || terminating || !upToDate) return false;
  if (process.kind === "Starting") return process.refusesToStart !== true;
  return process.kind === "Unreachable" && unresponsiveSinceMs === undefined;
}

function restartNext(observation: QuorateObservation, outdated: readonly OutdatedVoter[]): Decision | undefined {
  const leader = currentLeader(observation);
  // A damaged member is not restarted, so it comes last.
  const rank = ({ voter }: OutdatedVoter): number =>
    memberDamage(observation, voter.ordinal) ? 2 : Number(voter.id === leader?.id);
  const [next] = outdated.toSorted((a, b) => rank(a) - rank(b));
  if (!next) return undefined;
  const { voter, pod } = next;
  const rolling = { ...operationFor(observation, "Rollout", pod.name), podUid: pod.uid };
  const loss = lossOnRestart(observation, pod);
  if (loss !== undefined) {
    const message = `${pod.name} is outdated, but its PVC is being deleted: ${loss}`;
    return wait("RolloutBlocked", message, RETRY_MS.manualFix, rolling);
  }
  const obstacle = pod.replacementRefusal ?? restartObstacle(observation, pod);
  if (obstacle !== undefined) return blockRestart(observation, obstacle);
  const { node } = claimAt(observation, pod.ordinal) ?? {};
  if (node?.isCordoned) {
    const cause = `the volume of ${pod.name} is tied to the cordoned node ${node.name}, where a new pod cannot start`;
    return blockRestart(observation, `${cause}: finish the node's drain, or run "kubectl uncordon ${node.name}"`);
  }
  const transfer = moveLeader(observation, voter.id, "RolloutInProgress", rolling);
  if (transfer) return transfer;
  const others = outdated.length - 1;
  const remaining = others === 1 ? "1 pod remains" : `${String(others)} pods remain`;
  const message = `restarting ${pod.name} with the current pod template; ${remaining}`;
  return act({ kind: "DeletePod", name: pod.name, uid: pod.uid }, "RolloutInProgress", message, rolling);
}

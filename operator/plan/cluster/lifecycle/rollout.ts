import { podName } from "../../../types/names.ts";
import { RETRY_MS, act, operation, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { complaint, isHealthy, leaderOf, podAt } from "../member-pod.ts";
import { moveLeader } from "../membership/move-leader.ts";
import type { Member, Pod } from "../observation.ts";
import { type Quorate, voters } from "../quorum.ts";
import { survivesRestart } from "./restart-outdated.ts";
import { awaitTemplateFit, blockRestart } from "./template-fit.ts";

/** So long a pod that was restarted may take to be ready before the rollout is said to be stalled. It waits on either way. */
const STALLED_AFTER_MS = 120_000;
/** The same for a pod that pulls its image or loads its data, and reports no trouble. A Deployment has this deadline too. */
const SLOW_START_MS = 600_000;

/**
 * Plans a rolling update. Outdated pods restart one at a time: followers first, then the leader after it has
 * transferred leadership. All voters must be healthy before the next restart, so at most one is down, and the first pod
 * that does not come back halts the rollout. A cluster of one or two members has no voter to spare, so a restart causes
 * a short, unavoidable outage.
 */
export function rollout(observation: Quorate): Decision | undefined {
  const { statefulSet, latched } = observation;
  if (!statefulSet?.templateObserved) {
    const message = "waiting for the StatefulSet controller to observe the current pod template";
    return wait("RolloutInProgress", message, RETRY_MS.process, latched.operation);
  }
  const unfit = awaitTemplateFit(observation);
  if (unfit) return unfit;
  const outdated = voters(observation).flatMap((voter) => {
    const pod = podAt(observation, voter.ordinal);
    return pod && !pod.upToDate ? [{ voter, pod }] : [];
  });
  const isUnderWay = outdated.length > 0 || latched.operation?.type === "Rollout";
  if (!isUnderWay) return undefined;
  return halt(observation) ?? restartNext(observation, outdated);
}

interface Outdated {
  readonly voter: Member;
  readonly pod: Pod;
}

function halt(observation: Quorate): Decision | undefined {
  const { nowMs, latched } = observation;
  const sick = voters(observation).find((voter) => {
    const pod = podAt(observation, voter.ordinal);
    // The template of now may be what lets the operator see it again.
    if (pod?.process.kind === "LoginRequired" && pod.process.healthy && !pod.upToDate) return false;
    return !isHealthy(observation, voter) || pod?.ready !== true;
  });
  if (sick?.ordinal === undefined) return undefined;
  const inFlight = latched.operation;
  const pod = podAt(observation, sick.ordinal);
  const isStalled =
    nowMs - troubledSinceMs(observation, sick.ordinal) >= (pod && isStarting(pod) ? SLOW_START_MS : STALLED_AFTER_MS);
  const message = `the rollout is ${isStalled ? "stalled" : "waiting"}: ${complaint(observation, sick.ordinal)}`;
  return wait(isStalled ? "RolloutStalled" : "RolloutInProgress", message, RETRY_MS.process, inFlight);
}

/** The Ready condition lags. While it is True, its time says since when the pod was well, and only the status knows more. */
function troubledSinceMs(observation: Quorate, ordinal: number): number {
  const { nowMs, latched, cluster } = observation;
  const pod = podAt(observation, ordinal);
  if (pod && !pod.ready) return pod.sinceMs;
  const row = latched.members?.find(({ name }) => name === podName(cluster.name, ordinal));
  const since = row?.healthy === false ? (row.lastContactTime ?? row.lastTransitionTime) : undefined;
  return since === undefined ? nowMs : Date.parse(since);
}

function isStarting({ process, trouble, silentSinceMs, terminating, upToDate }: Pod): boolean {
  if (trouble !== undefined || terminating || !upToDate) return false;
  return process.kind === "Starting" || (process.kind === "Unreachable" && silentSinceMs === undefined);
}

function restartNext(observation: Quorate, outdated: readonly Outdated[]): Decision | undefined {
  const leader = leaderOf(observation);
  const next = outdated.find(({ voter }) => voter.id !== leader?.id) ?? outdated[0];
  if (!next) return undefined;
  const { voter, pod } = next;
  const rolling = { ...operation(observation, "Rollout", pod.name), podUid: pod.uid };
  if (!survivesRestart(observation, pod)) {
    const message = `${pod.name} is outdated, but its PVC is being deleted: a restart would lose a disk that the cluster cannot replace`;
    return wait("RolloutBlocked", message, RETRY_MS.person, rolling);
  }
  if (pod.replacementRefusal !== undefined) return blockRestart(observation, pod.replacementRefusal);
  const handOver = moveLeader(observation, voter.id, "RolloutInProgress", rolling);
  if (handOver) return handOver;
  const others = outdated.length - 1;
  const remaining = others === 1 ? "1 pod remains" : `${String(others)} pods remain`;
  const message = `restarting ${pod.name} with the current pod template; ${remaining}`;
  return act({ kind: "DeletePod", name: pod.name, uid: pod.uid }, "RolloutInProgress", message, rolling);
}

import { act, operationFor } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { discardObstacle } from "../known-damage.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, faultsOf, hasFreshVolume, isHealthy } from "../member-pod.ts";
import type { Observation, Pod } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { hasQuorum, voters } from "../quorum.ts";

/**
 * Restarts a pod that is both unhealthy and outdated, ahead of the rollout. The restart does not reduce availability,
 * and the current template may fix the pod. A stalled rollout therefore resumes as soon as its change is reverted. A
 * pod counts as unhealthy only if it runs no healthy member and the kubelet does not report it as ready.
 */
export function restartOutdated(
  observation: Observation,
  inFlight?: Operation,
  candidates: readonly Pod[] = observation.pods,
): Decision | undefined {
  if (!observation.statefulSet?.templateObserved) return undefined;
  const pod = candidates.find(
    (candidate) =>
      !candidate.upToDate &&
      !candidate.terminating &&
      !candidate.ready &&
      !runsHealthyMember(observation, candidate) &&
      !isImpairedByOtherCause(observation, candidate) &&
      !runsDamagedMember(observation, candidate) &&
      canRestartWithoutDataLoss(observation, candidate),
  );
  if (!pod) return undefined;
  const message = `restarting ${pod.name} first, because it is outdated and unhealthy`;
  const rolling = { ...(inFlight ?? operationFor(observation, "Rollout", pod.name)), podUid: pod.uid };
  return act({ kind: "DeletePod", name: pod.name, uid: pod.uid }, "RolloutInProgress", message, rolling);
}

/** Checks whether the pod can restart without the cluster losing data. */
export function canRestartWithoutDataLoss(observation: Observation, pod: Pod): boolean {
  return lossOnRestart(observation, pod) === undefined;
}

/**
 * Explains why a restart would lose data. A claim that is being deleted disappears with its pod, and the member on that
 * claim is lost. Only a cluster with a quorum and at least three voters can replace that member, and only from an intact
 * copy.
 */
export function lossOnRestart(observation: Observation, pod: Pod): string | undefined {
  if (claimAt(observation, pod.ordinal)?.terminating !== true || hasFreshVolume(pod)) return undefined;
  const loss = "a restart would lose a disk that the cluster cannot replace";
  const voter = voters(observation).find(({ ordinal }) => ordinal === pod.ordinal);
  const damage = voter && discardObstacle(observation, voter);
  if (damage !== undefined) return `${loss}, because ${damage}`;
  return hasQuorum(observation) && voters(observation).length >= 3 ? undefined : loss;
}

/**
 * Checks whether the member is impaired although the rollout has not restarted it. The template is then not the cause,
 * and a restart repairs neither a link nor a disk.
 */
function isImpairedByOtherCause({ recorded: { operation } }: Observation, pod: Pod): boolean {
  const isRolloutTarget =
    operation?.type === "Rollout" && operation.phase === "DeletePod" && operation.target === pod.name;
  return faultsOf(pod).impairment !== undefined && !isRolloutTarget;
}

/** Checks whether the pod's member still runs despite damage. It may not start again. */
function runsDamagedMember(observation: Observation, { process, ordinal }: Pod): boolean {
  return "healthy" in process && memberDamage(observation, ordinal) !== undefined;
}

function runsHealthyMember(observation: Observation, pod: Pod): boolean {
  const { members = [] } = observation;
  return members.some((member) => member.ordinal === pod.ordinal && isHealthy(observation, member));
}

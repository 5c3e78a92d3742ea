import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import { podName } from "../../../types/names.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, faultsOf, isOutOfReach, podAt } from "../member-pod.ts";
import { nodeProblem } from "../node-problem.ts";
import type { Observation } from "../observation.ts";
import { hasJustResumed, isRestarting, plannedStop } from "../planned-stop.ts";
import { voters } from "../quorum.ts";
import { failingPods } from "./failing-pods.ts";

/** How long a pod may wait for its volume before that is reported. */
const PROVISIONING_MS = 30_000;

/**
 * Computes `status.members[].reason` for a member that is not healthy. Returns undefined if the member has no fault of
 * its own: it joins, leaves, or only lacks a quorum.
 */
export function memberReason(observation: Observation, ordinal: number): ClusterReason | undefined {
  const onNode = nodeProblem(observation, ordinal);
  if (!onNode?.reason && isPending(observation, ordinal)) return "PodPending";
  if (!failingPods(observation).includes(ordinal)) {
    if (!isMissed(observation, ordinal)) return undefined;
    if (!onNode && isRestarting(observation, podName(observation.cluster.name, ordinal))) return "RolloutInProgress";
    if (!onNode && hasJustResumed(observation)) return "Resuming";
  }
  return !onNode && memberDamage(observation, ordinal) ? "DataDamaged" : failureReason(observation, [ordinal]);
}

/** Returns the most specific reason for which the members at these ordinals are unhealthy. */
export function failureReason(observation: Observation, ordinals: readonly number[]): ClusterReason {
  const [onNode] = ordinals.flatMap((ordinal) => nodeProblem(observation, ordinal)?.reason ?? []);
  const isImpaired = ordinals.some((ordinal) => faultsOf(podAt(observation, ordinal)).impairment !== undefined);
  const isOnlySilence = ordinals.length > 0 && ordinals.every((ordinal) => isOutOfReach(podAt(observation, ordinal)));
  return onNode ?? (isImpaired ? "MemberImpaired" : isOnlySilence ? "MembersUnreachable" : "MemberUnhealthy");
}

/** The condition Degraded gives an autoscaler minutes. A person who looks at the members learns of the wait at once. */
function isPending(observation: Observation, ordinal: number): boolean {
  const pod = podAt(observation, ordinal);
  if (!pod || pod.terminating || pod.process.kind !== "Unreachable") return false;
  const { unbound } = claimAt(observation, ordinal) ?? {};
  if (!unbound || unbound.isWaitingForPod) return pod.isUnscheduled === true;
  return unbound.hasProvisioningFailed === true || observation.nowMs - pod.sinceMs >= PROVISIONING_MS;
}

/** Checks whether the cluster counts on the member. Without a member list, it misses those that do not run. */
function isMissed(observation: Observation, ordinal: number): boolean {
  const { members, recorded, cluster } = observation;
  if (members) return voters(observation).some((voter) => voter.ordinal === ordinal);
  if (recorded.clusterId === undefined || cluster.desired === 0 || plannedStop(observation)) return false;
  const pod = podAt(observation, ordinal);
  return pod?.process.kind !== "Running" && pod?.process.kind !== "LoginRequired" && pod?.isForFormerData !== true;
}

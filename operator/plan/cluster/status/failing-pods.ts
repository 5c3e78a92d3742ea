import { claimAt, ordinalsWithoutPod } from "../member-pod.ts";
import { nodeProblem } from "../node-problem.ts";
import type { Observation, Pod } from "../observation.ts";
import { memberPods } from "../storage/kept-copies.ts";

/** How long a pod may wait for a node or a volume. An autoscaler or a provisioner often needs a few minutes. */
const PLACEMENT_LIMIT_MS = 300_000;

/** The same limit for a pod whose member a renewal has removed. The cluster is one member short in that time. */
const RENEWAL_PLACEMENT_LIMIT_MS = 30_000;

/** Returns the ordinals whose pods cannot be created or cannot run, whether or not they have a member yet. */
export function failingPods(observation: Observation): readonly number[] {
  const refused = observation.statefulSet?.problem === undefined ? [] : ordinalsWithoutPod(observation);
  const failing = memberPods(observation).filter((pod) => isFailing(observation, pod));
  return [...failing.map(({ ordinal }) => ordinal), ...refused];
}

function isFailing(observation: Observation, pod: Pod): boolean {
  if (nodeProblem(observation, pod.ordinal)?.reason !== undefined && !pod.ready) return true;
  if (pod.terminating || pod.ready || pod.isForFormerData === true || pod.process.kind !== "Unreachable") return false;
  const { operation } = observation.recorded;
  if (pod.isUnscheduled === true && operation?.type === "Renew" && operation.target === pod.name)
    return observation.nowMs - pod.sinceMs >= RENEWAL_PLACEMENT_LIMIT_MS;
  if (pod.isUnscheduled === true || claimAt(observation, pod.ordinal)?.unbound)
    return observation.nowMs - pod.sinceMs >= PLACEMENT_LIMIT_MS;
  // Between two crashes the container runs, and the kubelet reports no problem.
  return pod.problem !== undefined || pod.mountFailure !== undefined || pod.hasCrashed === true;
}

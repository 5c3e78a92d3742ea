import { RETRY_MS, wait } from "./decide.ts";
import type { Decision } from "./decision.ts";
import type { ObjectKind } from "./object-kind.ts";
import type { ClusterObject, Observation } from "./observation.ts";
import { isBackingOff, refusalKey, refusalText } from "./refusal-backoff.ts";
import type { ApplyObject } from "./step.ts";
import { upgradeAfter } from "./lifecycle/upgrade-turn.ts";

/** Nothing is made for an EtcdCluster that could go without a word. */
export function addFinalizer({ cluster, latched }: Observation): Decision | undefined {
  if (cluster.held) return undefined;
  const message = "the EtcdCluster gets its finalizer, then its objects are made";
  return {
    step: { kind: "AddFinalizer" },
    reason: "Bootstrapping",
    message,
    ...(latched.operation && { operation: latched.operation }),
  };
}

/**
 * Before the next step of a cluster's course its objects are made what they should be, one at a time. One that is refused
 * holds up only what cannot be without it. The status tells of the course, and never that all is as wanted while something
 * is not.
 */
export function objectsFirst(observation: Observation, course: Decision): Decision {
  const { latched } = observation;
  const due = observation.objects.filter((object) => isDue(observation, object));
  const [next] = due;
  if (!next) return withoutObjects(observation, course) ?? course;
  const step = stepFor(next);
  if (course.step.kind !== "None" || !due.some((object) => isNews(observation, object))) return { ...course, step };
  return {
    step,
    reason: "ApplyingObjects",
    message: "the cluster's objects are brought to what the spec says",
    ...(latched.operation && { operation: latched.operation }),
  };
}

function isDue(observation: Observation, object: ClusterObject): boolean {
  if (object.state === "AsWanted" || isBackingOff(observation, stepFor(object))) return false;
  return object.kind !== "StatefulSet" || upgradeAfter(observation) === undefined;
}

/** Whether the status has to tell of it. What is refused is told as that. */
function isNews({ refusals }: Observation, object: ClusterObject): boolean {
  if (object.state === "Unconfirmed" || object.state === "Aging") return false;
  return !refusals.some(({ key }) => key === refusalKey(stepFor(object)));
}

function stepFor({ kind, name }: ClusterObject): ApplyObject {
  return { kind: "ApplyObject", object: kind, name };
}

/** No pod is the worse for it if these are refused. */
const BESIDE_PODS: ReadonlySet<ObjectKind> = new Set(["PodDisruptionBudget", "ConfigMap"]);

/** How many pods a StatefulSet that is made now can have, with what is missing. */
export function possiblePods({ objects }: Observation): number {
  const missing = objects.filter(({ kind, state }) => !BESIDE_PODS.has(kind) && state === "Missing");
  return Math.min(...missing.map(({ podsWithout = 0 }) => podsWithout));
}

/**
 * Pods are not begun with before their ServiceAccount and the Services are there: under the name of somebody else's they
 * would have his rights, or his clients. Nor before the NetworkPolicy: their ports would be open. Pods that there are go on.
 * And the template says whose data a pod is for: one of before a restore in place, or of a restore that was given up, makes none.
 */
function withoutObjects(observation: Observation, { step }: Decision): Decision | undefined {
  if (step.kind !== "ScaleStatefulSet" || step.replicas === 0) return undefined;
  const { statefulSet } = observation;
  if (statefulSet ? statefulSet.isFormer !== true : step.replicas <= possiblePods(observation)) return undefined;
  const message = `the cluster is not begun with: ${refusalText(observation)}`;
  return wait("ObjectRefused", message, RETRY_MS.pod, observation.latched.operation);
}

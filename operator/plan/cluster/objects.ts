import { RETRY_MS, wait } from "./make-decision.ts";
import type { Decision } from "./decision.ts";
import type { ObjectKind } from "./object-kind.ts";
import type { ClusterObject, Observation } from "./observation.ts";
import { isBackingOff, refusalKey, refusalText } from "./refusal-backoff.ts";
import type { ApplyObject } from "./step.ts";
import { isTemplateHeld } from "./lifecycle/template-fit.ts";
import { precedingUpgrade } from "./lifecycle/upgrade-order.ts";

/** Adds the finalizer before any object is created, so that the operator never misses the cluster's deletion. */
export function addFinalizer({ cluster, recorded }: Observation): Decision | undefined {
  if (cluster.hasFinalizer) return undefined;
  const message = "adding the finalizer before creating the cluster's objects";
  return {
    step: { kind: "AddFinalizer" },
    reason: "Bootstrapping",
    message,
    ...(recorded.operation && { operation: recorded.operation }),
  };
}

/**
 * Brings the cluster's Kubernetes objects to their desired state, one per step, before `decision` (which concerns pods
 * and members) is executed. An object that the API server refuses blocks only the steps that depend on it.
 *
 * The status keeps the reason and message of `decision`, except that it never reports the desired state as reached
 * while an object differs.
 */
export function applyObjectsFirst(observation: Observation, decision: Decision): Decision {
  const { recorded } = observation;
  const due = observation.objects.filter((object) => isDue(observation, object));
  const [next] = due;
  if (!next) return awaitRequiredObjects(observation, decision) ?? decision;
  const step = stepFor(next);
  if (decision.step.kind !== "None" || !due.some((object) => shouldReport(observation, object)))
    return { ...decision, step };
  return {
    step,
    reason: "ApplyingObjects",
    message: "updating the cluster's objects to match the spec",
    ...(recorded.operation && { operation: recorded.operation }),
  };
}

function isDue(observation: Observation, object: ClusterObject): boolean {
  if (object.state === "AsWanted" || isBackingOff(observation, stepFor(object))) return false;
  return object.kind !== "StatefulSet" || (precedingUpgrade(observation) === undefined && !isTemplateHeld(observation));
}

/**
 * Checks whether the status must report that this object is being applied. Routine updates are not reported, and an
 * object that the API server refused is reported as a refusal instead.
 */
function shouldReport({ refusals }: Observation, object: ClusterObject): boolean {
  if (object.state === "Unconfirmed" || object.state === "Aging") return false;
  return !refusals.some(({ key }) => key === refusalKey(stepFor(object)));
}

function stepFor({ kind, name }: ClusterObject): ApplyObject {
  return { kind: "ApplyObject", object: kind, name };
}

/** The kinds without which pods may start. A new template mounts the policy's ConfigMap only if that exists. */
const NOT_NEEDED_BY_PODS: ReadonlySet<ObjectKind> = new Set(["PodDisruptionBudget", "ConfigMap"]);

/** Returns how many pods a newly created StatefulSet may have, given the objects that are still missing. */
export function maxCreatablePods({ objects }: Observation): number {
  const missing = objects.filter(({ kind, state }) => !NOT_NEEDED_BY_PODS.has(kind) && state === "Missing");
  return Math.min(...missing.map(({ maxPodsIfMissing = 0 }) => maxPodsIfMissing));
}

/**
 * Delays a step that would create pods too early. Existing pods keep running.
 * - The ServiceAccount and the Services must exist. If another owner's objects had those names, the pods would get that
 *   owner's permissions or clients.
 * - The NetworkPolicy must exist, or the pods' ports would be open.
 * - The pod template must be for the cluster's current data. A template from before an in-place restore, or from an
 *   abandoned restore, must not create pods.
 */
function awaitRequiredObjects(observation: Observation, { step }: Decision): Decision | undefined {
  if (step.kind !== "ScaleStatefulSet" || step.replicas === 0) return undefined;
  const { statefulSet } = observation;
  if (statefulSet ? statefulSet.isForFormerData !== true : step.replicas <= maxCreatablePods(observation))
    return undefined;
  const message = `cannot create the cluster's pods: ${refusalText(observation)}`;
  return wait("ObjectRefused", message, RETRY_MS.pod, observation.recorded.operation);
}

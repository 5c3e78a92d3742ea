import { ordinalsWithoutPod } from "../../../plan/cluster/member-pod.ts";
import type { ClusterObjects, StoredStatefulSet } from "../cluster-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import type { SinceTracker } from "../since-tracker.ts";
import { objectEvents } from "./object-events.ts";

/**
 * The events are searched for a cause only once a pod has been missing for this long. A failure may pass by itself, as
 * while the pod's claim is being deleted. The events do not always show that: their times have whole seconds, and
 * Kubernetes drops some.
 */
export const POD_EXPECTED_MS = 10_000;

/**
 * Returns the API server's explanation of why a StatefulSet cannot create its pods, such as a quota, a policy or a
 * forbidden security context. Only the StatefulSet's events contain it. Undefined if no pod is overdue or no event
 * reports a failure.
 */
export async function podCreationProblem(
  { client, clock }: Pick<ControllerDependencies, "client" | "clock">,
  clusterUid: string,
  { statefulSet, pods }: Pick<ClusterObjects, "statefulSet" | "pods">,
  missing: SinceTracker<number>,
): Promise<string | undefined> {
  const nowMs = clock.unixMs();
  const withoutPod = ordinalsWithoutPod({ statefulSet: statefulSet?.spec, pods });
  const missingSince = missing.update(clusterUid, withoutPod, nowMs);
  const isOverdue = missingSince.values().some((sinceMs) => nowMs - sinceMs >= POD_EXPECTED_MS);
  return statefulSet && isOverdue ? creationFailure(client, "StatefulSet", statefulSet.metadata) : undefined;
}

/**
 * Returns why a StatefulSet or Job failed to create its latest pod. Returns undefined if it succeeded, or if no event
 * reports on it.
 */
export async function creationFailure(
  client: ControllerDependencies["client"],
  kind: "StatefulSet" | "Job",
  { namespace = "", name, uid }: StoredStatefulSet["metadata"],
): Promise<string | undefined> {
  const newest = (await objectEvents(client, namespace, kind, name)).findLast(({ regarding, reason = "" }) => {
    return regarding?.uid === uid && ["FailedCreate", "SuccessfulCreate"].includes(reason);
  });
  return newest?.reason === "FailedCreate" ? newest.note : undefined;
}

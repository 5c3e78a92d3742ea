import type { StoredStatefulSet } from "../cluster-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { objectEvents } from "./object-events.ts";

/**
 * Returns the API server's explanation of why a StatefulSet cannot create its pods, such as a quota, a policy or a
 * forbidden security context. Only the StatefulSet's events contain it. Undefined if all pods exist or no event reports
 * a failure.
 */
export async function podCreationProblem(
  { client }: Pick<ControllerDependencies, "client">,
  set: StoredStatefulSet | undefined,
  podCount: number,
): Promise<string | undefined> {
  if (!set || podCount >= (set.spec?.replicas ?? 0)) return undefined;
  return creationFailure(client, "StatefulSet", set.metadata);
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

import { BRIEFLY } from "../../../kube/api-call.ts";
import { eventKind } from "../../../kube/kinds.ts";
import type { StoredStatefulSet } from "../cluster-objects.ts";
import type { ControllerWorld } from "../../controller-world.ts";

/**
 * Returns the API server's explanation of why a StatefulSet cannot create its pods, such as a quota, a policy or a
 * forbidden security context. Only the StatefulSet's events contain it. Undefined if all pods exist or no event reports
 * a failure.
 */
export async function podCreationTrouble(
  { client }: Pick<ControllerWorld, "client">,
  set: StoredStatefulSet | undefined,
  pods: number,
): Promise<string | undefined> {
  if (!set || pods >= (set.spec?.replicas ?? 0)) return undefined;
  return creationFailure(client, "StatefulSet", set.metadata);
}

/** Why whoever makes pods could not make the last one; undefined if it could, or nothing is known. */
export async function creationFailure(
  client: ControllerWorld["client"],
  kind: "StatefulSet" | "Job",
  { namespace = "", name, uid }: StoredStatefulSet["metadata"],
): Promise<string | undefined> {
  const selection = { namespace, fieldSelector: `regarding.kind=${kind},regarding.name=${name}` };
  // What is only told must not hold up what is done.
  const events = await client.list(eventKind, selection, BRIEFLY).catch(() => undefined);
  const attempts = (events?.items ?? []).filter(({ regarding, reason = "" }) => {
    return regarding?.uid === uid && ["FailedCreate", "SuccessfulCreate"].includes(reason);
  });
  const newest = attempts.toSorted((a, b) => timeOf(a) - timeOf(b)).at(-1);
  return newest?.reason === "FailedCreate" ? newest.note : undefined;
}

type Event = NonNullable<(typeof eventKind)["objects"]>;

function timeOf({ series, deprecatedLastTimestamp, eventTime, metadata }: Event): number {
  const time = series?.lastObservedTime ?? deprecatedLastTimestamp ?? eventTime ?? metadata.creationTimestamp;
  return time === undefined ? 0 : new Date(time).getTime();
}

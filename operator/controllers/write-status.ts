import type { WriteThroughCache } from "../kube/applier.ts";
import type { KubeObject } from "../kube/kube-object.ts";
import { patchStatus } from "../kube/patch-status.ts";
import type { ResourceKind } from "../kube/resource-kind.ts";
import { conditionEvent } from "../plan/cluster/status/condition-event.ts";
import type { Condition } from "../types/condition.ts";
import { EVENT_REASONS } from "../types/event-reason.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";

interface WithConditions extends KubeObject {
  readonly status?: { readonly conditions?: readonly Condition[] };
}

/**
 * Writes an object's status, and emits at most one event about the resulting changes to its conditions. Returns the
 * written object.
 */
export async function writeStatus<T extends WithConditions>(
  { client, events }: Pick<ControllerDependencies, "client" | "events">,
  kind: ResourceKind<T>,
  live: T,
  status: NonNullable<T["status"]>,
  cache: WriteThroughCache<T>,
): Promise<T> {
  const written = await patchStatus(client, kind, live, status, cache);
  const event = conditionEvent(live.status?.conditions, written.status?.conditions);
  if (!event) return written;
  const { type } = EVENT_REASONS[event.reason];
  events.emit({ ...event, regarding: written, type, action: "SetCondition", rateLimitGroup: "conditions" });
  return written;
}

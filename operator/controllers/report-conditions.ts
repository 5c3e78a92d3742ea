import type { KubeObject } from "../kube/kube-object.ts";
import { conditionEvent } from "../plan/cluster/status/condition-event.ts";
import type { Condition } from "../types/condition.ts";
import { EVENT_REASONS } from "../types/event-reason.ts";
import type { ControllerWorld } from "./controller-world.ts";

interface WithConditions extends KubeObject {
  readonly status?: { readonly conditions?: readonly Condition[] };
}

/** Emits one Kubernetes event if a status write changed any conditions. Returns the written object. */
export function reportConditions<T extends WithConditions>(
  { events }: Pick<ControllerWorld, "events">,
  before: T,
  written: T,
): T {
  const event = conditionEvent(before.status?.conditions, written.status?.conditions);
  if (!event) return written;
  const { type } = EVENT_REASONS[event.reason];
  events.emit({ ...event, regarding: written, type, action: "SetCondition", budget: "conditions" });
  return written;
}

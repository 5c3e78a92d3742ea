import type { JsonObject, StoredObject } from "./json-object.ts";
import { type ObjectStore, StatusError, type Target } from "./object-store.ts";

const BUDGETS = "policy/v1/poddisruptionbudgets";

/** Deletes a pod if its disruption budget allows it. It follows the rules of the API server's eviction subresource. */
export function evict(store: ObjectStore, pod: Target, body: JsonObject): StoredObject {
  const { deleteOptions } = body as { readonly deleteOptions?: { readonly preconditions?: JsonObject } };
  const target = { ...pod, subresource: undefined };
  const found = store.get(target);
  const budgets = store
    .list({ resource: BUDGETS, namespace: pod.namespace })
    .map(({ spec }) => spec as BudgetSpec)
    .filter(({ selector }) => isSelected(found, selector));
  if (budgets.length > 1) {
    const message = "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.";
    throw new StatusError(500, "InternalError", message);
  }
  const [budget] = budgets;
  if (budget && found.metadata.deletionTimestamp === undefined && !canEvict(store, found, budget)) {
    const message = "Cannot evict pod as it would violate the pod's disruption budget.";
    throw new StatusError(429, "TooManyRequests", message);
  }
  return store.delete(target, deleteOptions?.preconditions ?? {});
}

interface BudgetSpec {
  readonly minAvailable: number;
  readonly unhealthyPodEvictionPolicy: "AlwaysAllow" | "IfHealthyBudget";
  readonly selector: { readonly matchLabels: Readonly<Record<string, string>> };
}

function canEvict(store: ObjectStore, pod: StoredObject, budget: BudgetSpec): boolean {
  const healthy = store
    .list({ resource: "v1/pods", namespace: pod.metadata.namespace })
    .filter((other) => isSelected(other, budget.selector) && isReady(other)).length;
  if (healthy > budget.minAvailable) return true;
  if (isReady(pod)) return false;
  const isBudgetHealthy = healthy >= budget.minAvailable && budget.minAvailable > 0;
  return budget.unhealthyPodEvictionPolicy === "AlwaysAllow" || isBudgetHealthy;
}

function isSelected({ metadata }: StoredObject, { matchLabels }: BudgetSpec["selector"]): boolean {
  return Object.entries(matchLabels).every(([name, value]) => metadata.labels?.[name] === value);
}

function isReady({ metadata, status }: StoredObject): boolean {
  const { conditions = [] } = (status ?? {}) as {
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
  const ready = conditions.find(({ type }) => type === "Ready");
  return metadata.deletionTimestamp === undefined && ready?.status === "True";
}

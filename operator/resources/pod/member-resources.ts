import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import type { Quantities, Resources } from "../kubernetes-objects.ts";

/** The requests and limits that a cluster's spec, or a store's `jobs`, gives a container; undefined if it gives none. */
export function memberResources({ resources }: Pick<EtcdClusterSpec, "resources">): Resources | undefined {
  if (!resources) return undefined;
  const { requests, limits } = resources;
  return {
    ...(requests && { requests: stringifyQuantities(requests) }),
    ...(limits && { limits: stringifyQuantities(limits) }),
  };
}

/** Quantities as text, as the API server stores them: a number would look like a change at every comparison. */
function stringifyQuantities(quantities: Readonly<Record<string, number | string>>): Quantities {
  return Object.fromEntries(Object.entries(quantities).map(([name, quantity]) => [name, String(quantity)]));
}

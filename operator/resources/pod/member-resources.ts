import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import type { Quantities, Resources } from "../kubernetes-objects.ts";

/**
 * Returns a container's requests and limits from a cluster's spec or a store's `jobs`, or undefined if none are set.
 */
export function memberResources({ resources }: Pick<EtcdClusterSpec, "resources">): Resources | undefined {
  if (!resources) return undefined;
  const { requests, limits } = resources;
  return {
    ...(requests && { requests: stringifyQuantities(requests) }),
    ...(limits && { limits: stringifyQuantities(limits) }),
  };
}

/**
 * Converts quantities to strings, as the API server stores them. A number would never compare equal to the stored
 * value.
 */
function stringifyQuantities(quantities: Readonly<Record<string, number | string>>): Quantities {
  return Object.fromEntries(Object.entries(quantities).map(([name, quantity]) => [name, String(quantity)]));
}

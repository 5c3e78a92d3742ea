import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { memberSelector } from "../../types/names.ts";
import type { PodDisruptionBudget } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/**
 * Tells Kubernetes to evict a member only while so many pods stay ready; undefined if no budget is wanted. Learners and pods
 * that wait are never ready, so those that are ready are voters.
 */
export function podDisruptionBudget(
  cluster: EtcdCluster,
  name: string,
  minAvailable: number,
): PodDisruptionBudget | undefined {
  const { metadata, spec } = cluster;
  if (spec.disruption.podDisruptionBudget === "None") return undefined;
  return {
    apiVersion: "policy/v1",
    kind: "PodDisruptionBudget",
    metadata: ownedMetadata(cluster, name),
    spec: {
      minAvailable,
      // Where nobody has to stay, Kubernetes would let nobody go who is ill.
      unhealthyPodEvictionPolicy: minAvailable === 0 ? "AlwaysAllow" : spec.disruption.unhealthyPodEvictionPolicy,
      selector: { matchLabels: memberSelector(metadata.name) },
    },
  };
}

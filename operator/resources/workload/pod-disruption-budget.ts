import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { memberSelector } from "../../types/names.ts";
import type { PodDisruptionBudget } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/**
 * Builds the PodDisruptionBudget that allows an eviction only if `minAvailable` pods stay ready, or returns undefined
 * if the spec disables it. Learners and pods that are waiting to start a member are never ready, so every ready pod is
 * a voter. `minAvailableForCopies` protects the last copies of the data, so it also holds for pods that are not ready.
 */
export function podDisruptionBudget(
  cluster: EtcdCluster,
  name: string,
  minAvailable: number,
  protectSurvivors: boolean,
  minAvailableForCopies = 0,
): PodDisruptionBudget | undefined {
  const { metadata, spec } = cluster;
  if (spec.disruption.podDisruptionBudget === "None") return undefined;
  return {
    apiVersion: "policy/v1",
    kind: "PodDisruptionBudget",
    metadata: ownedMetadata(cluster, name),
    spec: {
      minAvailable: Math.max(minAvailable, minAvailableForCopies),
      unhealthyPodEvictionPolicy:
        minAvailableForCopies > 0 ? "IfHealthyBudget" : evictionPolicy(cluster, minAvailable, protectSurvivors),
      selector: { matchLabels: memberSelector(metadata.name) },
    },
  };
}

/**
 * Decides whether a pod that is not ready may be evicted while too few are ready. Without a quorum no member is ready,
 * so AlwaysAllow would let a node upgrade destroy the last local volume.
 */
function evictionPolicy(
  { spec }: EtcdCluster,
  minAvailable: number,
  protectSurvivors: boolean,
): "AlwaysAllow" | "IfHealthyBudget" {
  // With minAvailable 0, IfHealthyBudget would block the eviction of every unhealthy pod.
  if (minAvailable === 0) return "AlwaysAllow";
  const { unhealthyPodEvictionPolicy } = spec.disruption;
  const hasThreeVoters = minAvailable >= 2;
  return protectSurvivors && hasThreeVoters ? "IfHealthyBudget" : unhealthyPodEvictionPolicy;
}

import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import { memberSelector } from "../../types/names.ts";
import type { Affinity, PodSpec, TopologySpread } from "../kubernetes-objects.ts";

const NODE_LABEL = "kubernetes.io/hostname";
const ZONE_LABEL = "topology.kubernetes.io/zone";

/** The scheduling fields of a pod's spec. */
export type Placement = Pick<
  PodSpec,
  "affinity" | "topologySpreadConstraints" | "nodeSelector" | "tolerations" | "priorityClassName"
>;

/**
 * Returns the scheduling fields for a cluster's members. By default, the members are spread across nodes and zones
 * where possible.
 */
export function memberPlacement(cluster: string, scheduling: EtcdClusterSpec["scheduling"]): Placement {
  const affinity = antiAffinity(cluster, scheduling.podAntiAffinity);
  const spread = topologySpread(cluster, scheduling.topologySpread);
  const { affinity: nodeAffinity, ...otherConstraints } = nodeConstraints(scheduling);
  return {
    ...((affinity ?? nodeAffinity) && { affinity: { ...affinity, ...nodeAffinity } }),
    ...(spread.length > 0 && { topologySpreadConstraints: spread }),
    ...otherConstraints,
  };
}

/** Returns the node constraints that apply to every pod of the cluster, whether it is a member or a Job. */
export function nodeConstraints(scheduling: EtcdClusterSpec["scheduling"]): Placement {
  const { nodeAffinity, nodeSelector, tolerations, priorityClassName } = scheduling;
  return {
    ...(nodeAffinity && { affinity: { nodeAffinity } }),
    ...(nodeSelector && { nodeSelector }),
    ...(tolerations && tolerations.length > 0 && { tolerations }),
    ...(priorityClassName !== undefined && { priorityClassName }),
  };
}

function antiAffinity(cluster: string, mode: EtcdClusterSpec["scheduling"]["podAntiAffinity"]): Affinity | undefined {
  const podAffinityTerm = { topologyKey: NODE_LABEL, labelSelector: { matchLabels: memberSelector(cluster) } };
  switch (mode) {
    case "None":
      return undefined;
    case "Required":
      return { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [podAffinityTerm] } };
    case "Preferred":
      return {
        podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }] },
      };
  }
}

function topologySpread(
  cluster: string,
  configured: EtcdClusterSpec["scheduling"]["topologySpread"],
): readonly TopologySpread[] {
  const constraints = configured ?? [
    { topologyKey: ZONE_LABEL, maxSkew: 1, whenUnsatisfiable: "ScheduleAnyway" as const },
  ];
  return constraints.map(({ topologyKey, maxSkew, whenUnsatisfiable }) => ({
    topologyKey,
    maxSkew,
    whenUnsatisfiable,
    labelSelector: { matchLabels: memberSelector(cluster) },
  }));
}

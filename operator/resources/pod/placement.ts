import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import { memberSelector } from "../../types/names.ts";
import type { Affinity, PodSpec, TopologySpread } from "../kubernetes-objects.ts";
import type { PodAffinity } from "../../types/cluster-spec/pod-affinity-schema.ts";

const NODE_LABEL = "kubernetes.io/hostname";
const ZONE_LABEL = "topology.kubernetes.io/zone";
const REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution";
const PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution";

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
  const { additionalPodAffinity: podAffinity, additionalPodAntiAffinity } = scheduling;
  const podAntiAffinity = combine(antiAffinity(cluster, scheduling.podAntiAffinity), additionalPodAntiAffinity);
  const affinity = podAffinities(podAffinity, podAntiAffinity);
  const spread = topologySpread(cluster, scheduling.topologySpread);
  const { affinity: nodeAffinity, ...otherConstraints } = nodeConstraints(scheduling);
  return {
    ...((affinity ?? nodeAffinity) && { affinity: { ...affinity, ...nodeAffinity } }),
    ...(spread.length > 0 && { topologySpreadConstraints: spread }),
    ...otherConstraints,
  };
}

/**
 * Returns the affinity of the Job that fills the first member's volume, which may become bound to that Job's node. The
 * Job only prefers the members' required pod affinity, because a term may select the members, and none runs yet.
 */
export function seedVolumeAffinity(scheduling: EtcdClusterSpec["scheduling"]): Pick<PodSpec, "affinity"> {
  const { nodeAffinity, additionalPodAffinity: { [REQUIRED]: required, ...preferred } = {} } = scheduling;
  const weighted = required && { [PREFERRED]: required.map((podAffinityTerm) => ({ weight: 100, podAffinityTerm })) };
  const affinity = podAffinities(combine(weighted, preferred), scheduling.additionalPodAntiAffinity);
  return affinity ? { affinity: { ...affinity, ...(nodeAffinity && { nodeAffinity }) } } : {};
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

function podAffinities(affinity: PodAffinity | undefined, avoidance: PodAffinity | undefined): Affinity | undefined {
  const [podAffinity, podAntiAffinity] = [combine(affinity), combine(avoidance)];
  if (!podAffinity && !podAntiAffinity) return undefined;
  return { ...(podAffinity && { podAffinity }), ...(podAntiAffinity && { podAntiAffinity }) };
}

/** Concatenates the terms of several affinities. Returns undefined if there are none, so an empty field changes no pod. */
function combine(...affinities: readonly (PodAffinity | undefined)[]): PodAffinity | undefined {
  const required = affinities.flatMap((affinity) => affinity?.[REQUIRED] ?? []);
  const preferred = affinities.flatMap((affinity) => affinity?.[PREFERRED] ?? []);
  if (required.length + preferred.length === 0) return undefined;
  return {
    ...(required.length > 0 && { [REQUIRED]: required }),
    ...(preferred.length > 0 && { [PREFERRED]: preferred }),
  };
}

function antiAffinity(
  cluster: string,
  mode: EtcdClusterSpec["scheduling"]["podAntiAffinity"],
): PodAffinity | undefined {
  const podAffinityTerm = { topologyKey: NODE_LABEL, labelSelector: { matchLabels: memberSelector(cluster) } };
  switch (mode) {
    case "None":
      return undefined;
    case "Required":
      return { [REQUIRED]: [podAffinityTerm] };
    case "Preferred":
      return { [PREFERRED]: [{ weight: 100, podAffinityTerm }] };
  }
}

function topologySpread(
  cluster: string,
  configured: EtcdClusterSpec["scheduling"]["topologySpread"],
): readonly TopologySpread[] {
  const constraints: NonNullable<typeof configured> = configured ?? [
    { topologyKey: ZONE_LABEL, maxSkew: 1, whenUnsatisfiable: "ScheduleAnyway" },
  ];
  return constraints.map(({ topologyKey, maxSkew, whenUnsatisfiable, nodeTaintsPolicy, minDomains }) => ({
    topologyKey,
    maxSkew,
    whenUnsatisfiable,
    ...(nodeTaintsPolicy !== undefined && { nodeTaintsPolicy }),
    ...(minDomains !== undefined && { minDomains }),
    labelSelector: { matchLabels: memberSelector(cluster) },
  }));
}

/** Returns the affinity to one node. Unlike `nodeName`, it lets the scheduler bind the pod's other volumes. */
export function nodeAffinityTo(node: string): Affinity {
  const matchFields = [{ key: "metadata.name", operator: "In", values: [node] }] as const;
  return { nodeAffinity: { [REQUIRED]: { nodeSelectorTerms: [{ matchFields }] } } };
}

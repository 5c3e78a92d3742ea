import type { DesiredObject } from "../../resources/cluster-objects.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS, LABELS, ordinalOfPod } from "../../types/names.ts";
import { observedPod, type ClusterObjects } from "./cluster-objects.ts";

/**
 * Computes the pod labels that take members out of the client Service before a scale-down or a renewal removes them.
 * They stay in the Service while no other member is ready. A pod that lacks the label gets it only when the cluster shrinks.
 */
export function desiredServingLabels(
  cluster: EtcdCluster,
  { pods, statefulSet }: ClusterObjects,
  nowMs: number,
): readonly DesiredObject[] {
  const { type, phase, target } = cluster.status?.operation ?? {};
  const replacedOrdinal =
    type === "Renew" && phase === "RemoveMember" ? ordinalOfPod(cluster.metadata.name, target ?? "") : undefined;
  const isRemaining = (ordinal: number): boolean => ordinal < cluster.spec.replicas && ordinal !== replacedOrdinal;
  const isShrinking =
    pods.some(({ ordinal }) => !isRemaining(ordinal)) &&
    pods.some(({ ordinal, pod }) => isRemaining(ordinal) && observedPod(ordinal, pod, cluster, statefulSet).ready);
  return pods.map(({ ordinal, pod: { metadata } }) => {
    const shouldServe = !isShrinking || isRemaining(ordinal);
    const label = metadata.labels?.[LABELS.serving] ?? (isShrinking ? undefined : "true");
    const isUpToDate = label === String(shouldServe) || metadata.deletionTimestamp !== undefined;
    const patch = {
      metadata: {
        uid: metadata.uid,
        labels: { [LABELS.serving]: String(shouldServe) },
        // In a merge patch, null removes the key.
        annotations: { [ANNOTATIONS.withdrawnAt]: shouldServe ? null : new Date(nowMs).toISOString() },
      },
    };
    return { kind: "Pod", name: metadata.name, patch: isUpToDate ? undefined : patch };
  });
}

/** Whether the client Service may select by the label: every pod has it, and every new pod will. */
export function canSelectByServingLabel({ pods, statefulSet }: ClusterObjects): boolean {
  const podMetadata = [
    ...(statefulSet ? [statefulSet.spec?.template.metadata] : []),
    ...pods.flatMap(({ pod }) => (pod.metadata.deletionTimestamp === undefined ? [pod.metadata] : [])),
  ];
  return podMetadata.every((metadata) => metadata?.labels?.[LABELS.serving] !== undefined);
}

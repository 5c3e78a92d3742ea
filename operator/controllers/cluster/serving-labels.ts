import type { DesiredObject } from "../../resources/cluster-objects.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS, LABELS, ordinalOfPod } from "../../types/names.ts";
import { observedPod, type ClusterObjects } from "./cluster-objects.ts";

/**
 * Computes each pod's serving label, by which the client Service selects pods. A member is taken out of the Service
 * before it is removed, either by a scale-down or to replace its volume. It stays in the Service while none of the
 * remaining members is ready. A pod that lacks the label gets it only when a member is about to be removed.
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

/**
 * Checks whether the client Service may select pods by the serving label. That requires the label on the pod template
 * and on every pod that is not terminating.
 */
export function canSelectByServingLabel({ pods, statefulSet }: ClusterObjects): boolean {
  const podMetadata = [
    ...(statefulSet ? [statefulSet.spec?.template.metadata] : []),
    ...pods.flatMap(({ pod }) => (pod.metadata.deletionTimestamp === undefined ? [pod.metadata] : [])),
  ];
  return podMetadata.every((metadata) => metadata?.labels?.[LABELS.serving] !== undefined);
}

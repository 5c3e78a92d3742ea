import { faultsOf } from "../../plan/cluster/member-pod.ts";
import type { Pod } from "../../plan/cluster/observation.ts";
import type { DesiredObject } from "../../resources/cluster-objects.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS, LABELS, ordinalOfPod } from "../../types/names.ts";
import { memberOrdinals, type ClusterObjects } from "./cluster-objects.ts";

/**
 * Computes each pod's serving label, by which the client Service selects pods. A member is taken out of the Service
 * before it is removed, either by a scale-down or to replace its volume. It stays in the Service while none of the
 * remaining members is ready. A silent or impaired pod is taken out too. A pod that lacks the label gets it only when a member is
 * about to be taken out.
 */
export function desiredServingLabels(
  cluster: EtcdCluster,
  { pods, claims }: ClusterObjects,
  observed: readonly Pod[],
  nowMs: number,
): readonly DesiredObject[] {
  const { type, phase, target } = cluster.status?.operation ?? {};
  const replacedOrdinal =
    type === "Renew" && phase === "RemoveMember" ? ordinalOfPod(cluster.metadata.name, target ?? "") : undefined;
  const limit = memberOrdinals(cluster, { claims });
  const isRemaining = (ordinal: number): boolean => ordinal < limit && ordinal !== replacedOrdinal;
  const isShrinking =
    pods.some(({ ordinal }) => !isRemaining(ordinal)) &&
    observed.some(({ ordinal, ready }) => isRemaining(ordinal) && ready);
  const staysInService = (ordinal: number): boolean => !isShrinking || isRemaining(ordinal);
  const failing = failingOrdinals(observed.filter(({ ordinal }) => staysInService(ordinal)));
  return pods.map(({ ordinal, pod: { metadata } }) => {
    const shouldServe = staysInService(ordinal) && !failing.includes(ordinal);
    const label = metadata.labels?.[LABELS.serving] ?? (isShrinking || failing.length > 0 ? undefined : "true");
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
 * Lists the pods that Kubernetes reports as ready although they are impaired or do not respond, as it does until two
 * probes have failed, or at first when their node has lost power. Once a pod is not ready, that alone keeps it out of
 * the Service, and it can return without the operator.
 *
 * Unless more of the ready pods are healthy than failing, the operator itself may be cut off, and the list is empty.
 */
function failingOrdinals(pods: readonly Pod[]): readonly number[] {
  const ready = pods.filter((pod) => pod.ready);
  const failing = ready.filter((pod) => pod.process.kind === "Unreachable" || faultsOf(pod).impairment !== undefined);
  const healthy = ready.filter(({ process }) => "healthy" in process && process.healthy);
  return healthy.length > failing.length ? failing.map(({ ordinal }) => ordinal) : [];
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

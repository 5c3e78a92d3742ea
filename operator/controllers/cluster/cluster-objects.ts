import type { claimKind, podKind, statefulSetKind } from "../../kube/kinds.ts";
import { memberContainerStatus } from "../../kube/member-container-status.ts";
import { keyOf, keyText } from "../../kube/object-key.ts";
import type { Claim, Pod, StatefulSet } from "../../plan/cluster/observation.ts";
import { hasJumpHold } from "../../resources/pod/jump-hold.ts";
import { belongsToIncarnation } from "../../resources/pod/pod-template.ts";
import { needsRestart } from "../../resources/workload/restart-request.ts";
import { isFromTemplate } from "../../resources/workload/template-hash.ts";
import { incarnationOf } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import {
  FINALIZERS,
  LABELS,
  MEMBER_COMPONENT,
  ordinalOfClaim,
  ordinalOfPod,
  statefulSetName,
  ANNOTATIONS,
} from "../../types/names.ts";
import { isKeptClaim, isStandbyClaim } from "../../resources/storage/claim-record.ts";
import { desiredVolumeSize } from "../../resources/storage/volume-size.ts";
import { BY_CLUSTER, type Informers } from "../informers.ts";
import { podFailureReason } from "../pod-failure-reason.ts";
import { isOwnerless, ownObject } from "../own-object.ts";
import { ordinalsForMembers, type CopyOrdinals } from "../../types/cluster/ordinal-limit.ts";
import { quantityValue } from "../../types/schema/quantity.ts";

export type StoredPod = NonNullable<(typeof podKind)["objects"]>;
export type StoredClaim = NonNullable<(typeof claimKind)["objects"]>;
export type StoredStatefulSet = NonNullable<(typeof statefulSetKind)["objects"]>;

/** A cluster's StatefulSet, pods and claims as the caches hold them. Pods and claims are sorted by ordinal. */
export interface ClusterObjects {
  readonly statefulSet: StoredStatefulSet | undefined;
  readonly pods: readonly { readonly ordinal: number; readonly pod: StoredPod }[];
  readonly claims: readonly { readonly ordinal: number; readonly claim: StoredClaim }[];
}

/** The observation of a pod, without the state of its process. */
export type PodObject = Omit<Pod, "process">;

/** Reads a cluster's StatefulSet, member pods and claims from the informer caches. */
export function clusterObjects({ statefulSets, pods, claims }: Informers, cluster: EtcdCluster): ClusterObjects {
  const { name, namespace } = cluster.metadata;
  const key = keyOf(cluster);
  const set = statefulSets.get(keyText({ namespace, name: statefulSetName(name) }));
  return {
    statefulSet: ownObject(cluster, set),
    pods: pods
      .byIndex(BY_CLUSTER, key)
      // The pods of Jobs also carry the cluster's label, and may have the name of a member.
      .filter(({ metadata }) => metadata.labels?.[LABELS.component] === MEMBER_COMPONENT)
      .flatMap((pod) => withOrdinal(ordinalOfPod(name, pod.metadata.name), (ordinal) => ({ ordinal, pod })))
      .toSorted((a, b) => a.ordinal - b.ordinal),
    claims: claims
      .byIndex(BY_CLUSTER, key)
      .flatMap((claim) => withOrdinal(ordinalOfClaim(name, claim.metadata.name), (ordinal) => ({ ordinal, claim })))
      .toSorted((a, b) => a.ordinal - b.ordinal),
  };
}

function withOrdinal<T>(ordinal: number | undefined, make: (ordinal: number) => T): readonly T[] {
  return ordinal === undefined ? [] : [make(ordinal)];
}

/** Converts a StatefulSet into its observation for the planner. */
export function observedStatefulSet(
  set: StoredStatefulSet | undefined,
  cluster: EtcdCluster,
  firstOrdinalWithoutCertificate?: number,
): StatefulSet | undefined {
  if (!set) return undefined;
  const observedGeneration =
    (set.status as { readonly observedGeneration?: number } | undefined)?.observedGeneration ?? 0;
  const { generation = 0 } = set.metadata as { readonly generation?: number };
  const template = set.spec?.template;
  return {
    replicas: set.spec?.replicas ?? 0,
    templateObserved: observedGeneration >= generation,
    ...(firstOrdinalWithoutCertificate !== undefined && { firstOrdinalWithoutCertificate }),
    ...(template && !belongsToIncarnation(template, incarnationOf(cluster)) && { isForFormerData: true }),
    ...(hasJumpHold(template) && { holdsUntilJump: true }),
    ...(isOrphaning(set) && { isOrphaning: true }),
  };
}

/** Checks whether the StatefulSet is being deleted with `--cascade=orphan`, which keeps its pods. */
function isOrphaning(set: StoredStatefulSet | undefined): boolean {
  return set?.metadata.deletionTimestamp !== undefined && set.metadata.finalizers?.includes(FINALIZERS.orphan) === true;
}

/** Converts a pod into its observation for the planner. */
export function observedPod(
  ordinal: number,
  pod: StoredPod,
  cluster: EtcdCluster,
  set: StoredStatefulSet | undefined,
): PodObject {
  const { name, uid, creationTimestamp, deletionTimestamp } = pod.metadata;
  const ready = pod.status?.conditions?.find(({ type }) => type === "Ready");
  const since = ready?.lastTransitionTime ?? creationTimestamp;
  const problem = podFailureReason(pod);
  const withdrawnAt = pod.metadata.annotations?.[ANNOTATIONS.withdrawnAt];
  return {
    ordinal,
    name,
    uid,
    terminating: deletionTimestamp !== undefined,
    ready: ready?.status === "True" && deletionTimestamp === undefined,
    upToDate: isFromTemplate(pod.metadata, set?.spec?.template) && !needsRestart(pod, set),
    sinceMs: deletionRequestedMs(pod) ?? (since === undefined ? 0 : Date.parse(since)),
    ...(problem !== undefined && { problem }),
    ...startState(pod),
    ...(withdrawnAt !== undefined && { leftServiceMs: Date.parse(withdrawnAt) }),
    ...(!belongsToIncarnation(pod, incarnationOf(cluster)) && { isForFormerData: true }),
    ...((isOwnerless(cluster.metadata.name, pod) || isOrphaning(set) || belongsToEarlierSet(pod, set)) && {
      isOrphan: true,
    }),
  };
}

function startState({ status }: StoredPod): Pick<Pod, "isUnscheduled" | "hasCrashed" | "isFirstCrash"> {
  const scheduled = status?.conditions?.find(({ type }) => type === "PodScheduled");
  const hasCrashed = status?.containerStatuses?.some(({ lastState }) => (lastState?.terminated?.exitCode ?? 0) !== 0);
  const { state, restartCount } = memberContainerStatus(status) ?? {};
  const isFirstCrash = state?.terminated ? restartCount === 0 : state?.running !== undefined && restartCount === 1;
  return {
    ...(scheduled?.status === "False" && { isUnscheduled: true }),
    ...(hasCrashed && { hasCrashed }),
    ...(isFirstCrash && { isFirstCrash }),
  };
}

/**
 * Returns when the pod's deletion was requested. The deletion timestamp is the end of the grace period, and the kubelet
 * may report the pod as ready until then.
 */
function deletionRequestedMs({
  metadata: { deletionTimestamp, deletionGracePeriodSeconds = 0 },
}: StoredPod): number | undefined {
  return deletionTimestamp === undefined
    ? undefined
    : Date.parse(deletionTimestamp) - deletionGracePeriodSeconds * 1000;
}

/** Converts a claim into its observation for the planner. */
export function observedClaim(ordinal: number, claim: StoredClaim, cluster: EtcdCluster): Claim {
  const { uid, deletionTimestamp, labels, annotations } = claim.metadata;
  const owner = labels?.[LABELS.clusterUid];
  const isOwned = owner === cluster.metadata.uid;
  const isRestored = annotations?.[ANNOTATIONS.restoredFor] === incarnationOf(cluster);
  const restoredRevision = isRestored ? annotations[ANNOTATIONS.restoredRevision] : undefined;
  const size = claim.spec?.resources?.requests?.["storage"];
  const capacity = claim.status?.capacity?.["storage"];
  return {
    ordinal,
    uid,
    terminating: deletionTimestamp !== undefined,
    isOwned,
    ...(!isOwned && owner !== undefined && { formerUid: owner }),
    isRestored,
    ...(restoredRevision !== undefined && { restoredRevision: Number(restoredRevision) }),
    ...(isStandbyClaim(claim) && { isStandby: true }),
    ...claimMarks(claim),
    ...(size !== undefined && { size }),
    ...(capacity !== undefined && { capacity }),
  };
}

function claimMarks({ metadata }: StoredClaim): Pick<Claim, "isKept" | "partnerRole" | "successor"> {
  const { annotations = {} } = metadata;
  const [partnerRole, successor] = [annotations[ANNOTATIONS.partnerRole], annotations[ANNOTATIONS.successor]];
  return {
    ...(isKeptClaim({ metadata }) && { isKept: true }),
    ...((partnerRole === "Primary" || partnerRole === "Standby") && { partnerRole }),
    ...(successor !== undefined && { successor }),
  };
}

/** Returns the ordinals of the claims that hold earlier data. */
export function copyOrdinals({ status }: EtcdCluster, { claims }: Pick<ClusterObjects, "claims">): CopyOrdinals {
  const staying = claims.filter(({ claim }) => claim.metadata.deletionTimestamp === undefined);
  return {
    kept: staying.filter(({ claim }) => isKeptClaim(claim)).map(({ ordinal }) => ordinal),
    old: staying.find(({ claim }) => claim.metadata.uid === status?.oldCopyUID)?.ordinal,
  };
}

/** Returns the first ordinal at which no member belongs. */
export function memberOrdinals(cluster: EtcdCluster, objects: Pick<ClusterObjects, "claims">): number {
  return ordinalsForMembers(cluster.spec.replicas, copyOrdinals(cluster, objects));
}

/**
 * Returns the size of the smallest volume, or the desired size if there is no volume yet. A pending claim does not
 * count, because its volume may turn out larger than requested.
 */
export function smallestVolumeBytes(cluster: EtcdCluster, { claims }: Pick<ClusterObjects, "claims">): number {
  const sizes = claims.flatMap(({ claim: { spec, status } }) => {
    if (status?.phase === "Pending") return [];
    const size = status?.capacity?.["storage"] ?? spec?.resources?.requests?.["storage"];
    return size === undefined ? [] : (quantityValue(size) ?? []);
  });
  return sizes.length > 0 ? Math.min(...sizes) : (quantityValue(desiredVolumeSize(cluster)) ?? 0);
}

/**
 * Checks whether another StatefulSet owns the pod. The cache may still show the owner that a pod had before its
 * StatefulSet was replaced.
 */
function belongsToEarlierSet(
  { metadata: { ownerReferences = [] } }: StoredPod,
  set: StoredStatefulSet | undefined,
): boolean {
  return (
    set !== undefined && ownerReferences.some(({ kind, uid }) => kind === "StatefulSet" && uid !== set.metadata.uid)
  );
}

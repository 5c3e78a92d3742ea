import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS, memberSelector, peerServiceName, statefulSetName, LABELS } from "../../types/names.ts";
import type { StatefulSet, PodTemplate } from "../kubernetes-objects.ts";
import { claimTemplate, desiredClaimSettings, type ClaimSettings } from "../storage/member-claim.ts";
import type { Platform } from "../platform.ts";
import { podTemplate, type PreservedSettings } from "../pod/pod-template.ts";
import { templateSource, type RolloutCause } from "./template-source.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/** The state, other than the cluster's spec, that the StatefulSet depends on. */
export interface StatefulSetState {
  /** The number of pods that should exist now. During scaling, it can differ from `spec.replicas`. */
  readonly replicas: number;
  /** The claim template of the existing StatefulSet, which is immutable. */
  readonly claim?: ClaimSettings;
  readonly preserved?: PreservedSettings;
  /** The cause of the last template change. Defaults to Spec. */
  readonly cause?: RolloutCause;
}

/**
 * Builds the StatefulSet that maintains a cluster's pods and claims by ordinal. The operator, and not the StatefulSet
 * controller, decides when to restart a pod or delete a claim.
 */
export function statefulSet(cluster: EtcdCluster, platform: Platform, state: StatefulSetState): StatefulSet {
  const { name } = cluster.metadata;
  return {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: {
      ...ownedMetadata(cluster, statefulSetName(name)),
      annotations: {
        [ANNOTATIONS.templateSource]: templateSource(cluster, state.preserved?.tlsMode),
        [ANNOTATIONS.rolloutCause]: state.cause ?? "Spec",
      },
    },
    spec: {
      replicas: state.replicas,
      serviceName: peerServiceName(name),
      // Starting the pods in order would deadlock, because the first pod is not ready until there is a quorum.
      podManagementPolicy: "Parallel",
      // The operator restarts the pods itself, followers first. Kubernetes would restart them by ordinal.
      updateStrategy: { type: "OnDelete" },
      revisionHistoryLimit: 2,
      // The operator deletes a claim itself, after the member is removed. Deleting the StatefulSet by mistake must not
      // delete the data, regardless of the cluster's deletionPolicy.
      persistentVolumeClaimRetentionPolicy: { whenDeleted: "Retain", whenScaled: "Retain" },
      selector: { matchLabels: memberSelector(name) },
      template: withServingLabel(podTemplate(cluster, platform, state.preserved)),
      volumeClaimTemplates: [claimTemplate(cluster, state.claim ?? desiredClaimSettings(cluster))],
    },
  };
}

/**
 * Adds the label by which the client Service selects serving pods. It is not part of the template's hash, so it
 * restarts no pod.
 */
function withServingLabel(template: PodTemplate): PodTemplate {
  const { metadata } = template;
  return { ...template, metadata: { ...metadata, labels: { ...metadata.labels, [LABELS.serving]: "true" } } };
}

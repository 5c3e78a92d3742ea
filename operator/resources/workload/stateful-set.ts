import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS, memberSelector, peerServiceName, statefulSetName, LABELS } from "../../types/names.ts";
import type { StatefulSet, PodTemplate } from "../kubernetes-objects.ts";
import { claimTemplate, desiredClaimSettings, type ClaimSettings } from "../storage/member-claim.ts";
import type { Platform } from "../platform.ts";
import { podTemplate, type PreservedSettings } from "../pod/pod-template.ts";
import { restartBaseline } from "./restart-request.ts";
import { templateSource, type RolloutCause } from "./template-source.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/** What decides about a StatefulSet beside the cluster's spec. */
export interface StatefulSetState {
  /** How many pods there are to be at the moment, which the plan decides step by step. */
  readonly replicas: number;
  /** The claim template of the existing StatefulSet, which is immutable. */
  readonly claim?: ClaimSettings;
  readonly preserved?: PreservedSettings;
  /** Who changed the template last; the spec if nothing is said. */
  readonly cause?: RolloutCause;
  /** See `restartBaseline`. */
  readonly restartBaseline?: string;
}

/** Tells Kubernetes to keep a cluster's pods and claims by number, and to leave all decisions about them to the operator. */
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
        [ANNOTATIONS.restartBaseline]: state.restartBaseline ?? restartBaseline(undefined),
      },
    },
    spec: {
      replicas: state.replicas,
      serviceName: peerServiceName(name),
      // One after the other would deadlock: the first is not ready before there is a quorum.
      podManagementPolicy: "Parallel",
      // The operator restarts pods, followers first; Kubernetes would go by number.
      updateStrategy: { type: "OnDelete" },
      revisionHistoryLimit: 2,
      // The operator deletes claims by itself, after the member is removed. A StatefulSet that is deleted by mistake must
      // not take the data along, whatever deletionPolicy says about the cluster.
      persistentVolumeClaimRetentionPolicy: { whenDeleted: "Retain", whenScaled: "Retain" },
      selector: { matchLabels: memberSelector(name) },
      template: withServingLabel(podTemplate(cluster, platform, state.preserved)),
      volumeClaimTemplates: [claimTemplate(cluster, state.claim ?? desiredClaimSettings(cluster))],
    },
  };
}

/** The label is not part of the template's hash, so it restarts no pod. */
function withServingLabel(template: PodTemplate): PodTemplate {
  const { metadata } = template;
  return { ...template, metadata: { ...metadata, labels: { ...metadata.labels, [LABELS.serving]: "true" } } };
}

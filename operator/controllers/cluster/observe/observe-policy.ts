import { hash } from "node:crypto";
import { keyText } from "../../../kube/object-key.ts";
import type { Pod } from "../../../plan/cluster/observation.ts";
import type { ObservedPolicy } from "../../../plan/cluster/observed-policy.ts";
import type { ClusterState } from "../../../resources/cluster-objects.ts";
import { memberImage } from "../../../resources/pod/member-image.ts";
import { mountsPolicy } from "../../../resources/pod/policy-mount.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import {
  EMPTY_POLICY_FILE,
  fileLimitsLeases,
  hasPolicy,
  isPolicyFile,
  renderPolicyFile,
  withoutLeaseLimits,
} from "../../../types/cluster/policy-file.ts";
import { POLICY_FILE_KEY, policyConfigName } from "../../../types/names.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { ownObject } from "../../own-object.ts";
import type { ClusterObjects } from "../cluster-objects.ts";

/** The state of a cluster's policy, and the desired state of its ConfigMap. A cluster without a policy has neither. */
export interface PolicyState extends Pick<ClusterState, "policyConfig"> {
  readonly policy?: ObservedPolicy;
}

/**
 * Observes a cluster's policy, and chooses the contents of its ConfigMap.
 *
 * The pod template gets the mount only once the ConfigMap exists, and the ConfigMap is deleted only once no pod mounts
 * it. To restart no member in vain, the ConfigMap is not created while the members' image may lack the feature.
 */
export function observePolicy(
  dependencies: Pick<ControllerDependencies, "informers" | "platform">,
  cluster: EtcdCluster,
  objects: ClusterObjects,
  pods: readonly Pod[],
): PolicyState {
  const { spec } = cluster;
  const template = objects.statefulSet?.spec?.template;
  const config = storedConfig(dependencies, cluster);
  const isRequested = hasPolicy(spec);
  const isMounted = mountsPolicy(template) || objects.pods.some(({ pod }) => mountsPolicy(pod));
  if (!isRequested && !isMounted) return config ? { policyConfig: { text: undefined } } : {};
  const rendered = renderPolicyFile(spec);
  const storedText = config?.data?.[POLICY_FILE_KEY] ?? "";
  const fullText = "text" in rendered ? rendered.text : validOrEmpty(storedText);
  const omitsLeases =
    fileLimitsLeases(fullText) && !allImagesKnowLeases(dependencies, cluster, objects, pods, storedText);
  const text = omitsLeases ? withoutLeaseLimits(fullText) : fullText;
  const image = template?.spec?.containers[0]?.image;
  const isImageChanging = image !== undefined && image !== memberImage(spec, dependencies.platform);
  // A pod that is missing only briefly comes back with the same image.
  const isStopped = pods.length === 0 && (objects.statefulSet?.spec?.replicas ?? 0) === 0;
  const mayCreate = "text" in rendered && (isStopped || isImageChanging || pods.some(supportsPolicy));
  return {
    ...((config !== undefined || isMounted || mayCreate) && { policyConfig: { text } }),
    policy: {
      isRequested,
      desired: "text" in rendered ? { checksum: hash("sha256", text) } : rendered,
      hasStoredPolicy: text === storedText && text !== EMPTY_POLICY_FILE,
      isConfigMissing: mountsPolicy(template) && !config,
      isImageChanging,
      omitsLeases,
      namesUsers: [...(spec.limits ?? []), ...(spec.audit?.rules ?? [])].some(({ user }) => user !== undefined),
    },
  };
}

/** Checks whether the spec has a policy and its ConfigMap exists, so that new pods can mount it. */
export function canMountPolicy(dependencies: Pick<ControllerDependencies, "informers">, cluster: EtcdCluster): boolean {
  const config = hasPolicy(cluster.spec) ? storedConfig(dependencies, cluster) : undefined;
  return config !== undefined && config.metadata.deletionTimestamp === undefined;
}

function storedConfig(
  { informers }: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
): ReturnType<typeof informers.configMaps.get> {
  const { name, namespace } = cluster.metadata;
  return ownObject(cluster, informers.configMaps.get(keyText({ name: policyConfigName(name), namespace })));
}

/** If the previous policy was deleted or damaged, the members need an empty one to start. */
function validOrEmpty(text: string): string {
  return isPolicyFile(text) ? text : EMPTY_POLICY_FILE;
}

/**
 * Checks whether every image that may start with the file knows the limit `leases`. The operator's own image does. Any
 * other must prove it through a running member, and that proof lasts while the cluster keeps the image.
 */
function allImagesKnowLeases(
  { platform }: Pick<ControllerDependencies, "platform">,
  { spec }: EtcdCluster,
  objects: ClusterObjects,
  pods: readonly Pod[],
  storedText: string,
): boolean {
  const templates = [objects.statefulSet?.spec?.template, ...objects.pods.map(({ pod }) => pod)];
  const images = new Set([
    memberImage(spec, platform),
    ...templates.flatMap((each) => each?.spec?.containers[0]?.image ?? []),
  ]);
  const reports = pods.flatMap(({ process }) =>
    process.kind === "Running" && process.policy?.checksum !== undefined ? [process.policy] : [],
  );
  if (images.size > 1 || reports.some(({ limitNames }) => limitNames?.includes("leases") !== true)) return false;
  return images.has(platform.image) || reports.length > 0 || fileLimitsLeases(validOrEmpty(storedText));
}

function supportsPolicy({ process }: Pod): boolean {
  return process.kind === "Running" && process.policy !== undefined;
}

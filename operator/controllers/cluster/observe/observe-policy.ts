import { hash } from "node:crypto";
import { keyText } from "../../../kube/object-key.ts";
import type { ObservedPolicy } from "../../../plan/cluster/observed-policy.ts";
import type { ClusterState } from "../../../resources/cluster-objects.ts";
import { mountsPolicy } from "../../../resources/pod/policy-mount.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { EMPTY_POLICY_FILE, hasPolicy, isPolicyFile, renderPolicyFile } from "../../../types/cluster/policy-file.ts";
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
 * it.
 */
export function observePolicy(
  dependencies: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
  objects: ClusterObjects,
): PolicyState {
  const { spec } = cluster;
  const template = objects.statefulSet?.spec?.template;
  const config = storedConfig(dependencies, cluster);
  const isRequested = hasPolicy(spec);
  const isMounted = mountsPolicy(template) || objects.pods.some(({ pod }) => mountsPolicy(pod));
  if (!isRequested && !isMounted) return config ? { policyConfig: { text: undefined } } : {};
  const rendered = renderPolicyFile(spec);
  const storedText = config?.data?.[POLICY_FILE_KEY] ?? "";
  const text = "text" in rendered ? rendered.text : validOrEmpty(storedText);
  return {
    ...((config !== undefined || isMounted || "text" in rendered) && { policyConfig: { text } }),
    policy: {
      isRequested,
      desired: "text" in rendered ? { checksum: hash("sha256", text) } : rendered,
      hasStoredPolicy: text === storedText && text !== EMPTY_POLICY_FILE,
      isConfigMissing: mountsPolicy(template) && !config,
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

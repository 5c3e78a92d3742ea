import { claimKind, podKind } from "../../../kube/kinds.ts";
import type { KubeClient } from "../../../kube/kube-client.ts";
import { replacementRefusal, type QuotaUsage } from "../../../kube/replacement-refusal.ts";
import { memberDamage } from "../../../plan/cluster/member-damage.ts";
import type { Claim, Observation, Pod } from "../../../plan/cluster/observation.ts";
import { mountsPolicy } from "../../../resources/pod/policy-mount.ts";
import { DATA_VOLUME, memberClaim } from "../../../resources/storage/member-claim.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { claimName, policyConfigName } from "../../../types/names.ts";
import type { ClusterObjects, StoredClaim, StoredPod, StoredStatefulSet } from "../cluster-objects.ts";
import { inheritedFrom, withInheritedMetadata } from "../../../resources/inherited-metadata.ts";
import { quantityValue } from "../../../types/schema/quantity.ts";
import { seedOrdinal } from "../../../plan/cluster/seeding/seed.ts";

/**
 * Checks with dry runs whether the API server would accept replacements for the pods and claims that the planner may
 * delete next. Any refusals are added to the observation. The dry runs happen only while every voter's pod is ready,
 * because otherwise the planner does not stop a pod that serves clients.
 */
export async function withDryRuns(
  client: KubeClient,
  cluster: EtcdCluster,
  { statefulSet, pods, claims }: ClusterObjects,
  observation: Observation,
): Promise<Observation> {
  if (!statefulSet || !mayRestart(observation)) return observation;
  const needsNewVolume = ({ ordinal, renewalCause, expansion }: Claim): boolean =>
    renewalCause !== undefined ||
    (observation.cluster.replacesDamaged === true && memberDamage(observation, ordinal) !== undefined) ||
    (observation.cluster.renewsVolumes === true && expansion?.stage === "Unrequested");
  const ordinalsWithNewVolume = new Set(observation.claims.filter(needsNewVolume).map(({ ordinal }) => ordinal));
  const isRestoreNext = observation.restoreRequest !== undefined && !observation.replacement;
  const rejecting = podThatRejectsPolicy(statefulSet, pods, observation);
  const checkPod = async (observed: Pod): Promise<Pod> => {
    const { ordinal, upToDate } = observed;
    const oldPod = pods.find((entry) => entry.ordinal === ordinal)?.pod;
    if (
      !oldPod ||
      (upToDate && !ordinalsWithNewVolume.has(ordinal) && !(isRestoreNext && ordinal === seedOrdinal(observation)))
    )
      return observed;
    if (observation.policy?.isConfigMissing) {
      const config = `the ConfigMap ${policyConfigName(cluster.metadata.name)}`;
      return { ...observed, replacementRefusal: `the new pod ${observed.name} could not start without ${config}` };
    }
    if (rejecting) {
      const file = `the policy file that ${rejecting.name} rejects`;
      return { ...observed, replacementRefusal: `the new pod ${observed.name} could not start with ${file}` };
    }
    const refusal = await replacementRefusal(client, podKind, nextPod(statefulSet, observed), podUsage(oldPod));
    return withRefusal(observed, `the new pod ${observed.name}`, refusal);
  };
  const checkClaim = async (observed: Claim): Promise<Claim> => {
    const oldClaim = claims.find(({ ordinal }) => ordinal === observed.ordinal)?.claim;
    if (!oldClaim || !ordinalsWithNewVolume.has(observed.ordinal)) return observed;
    const refusal = await replacementRefusal(
      client,
      claimKind,
      withInheritedMetadata(memberClaim(cluster, observed.ordinal), inheritedFrom(cluster.spec)),
      claimUsage(oldClaim),
    );
    return withRefusal(observed, `the new PVC ${oldClaim.metadata.name}`, refusal);
  };
  const [checkedPods, checkedClaims] = await Promise.all([
    Promise.all(observation.pods.map(checkPod)),
    Promise.all(observation.claims.map(checkClaim)),
  ]);
  return { ...observation, pods: checkedPods, claims: checkedClaims };
}

/** Finds a pod that has the image of a new pod, and that rejects the policy file which a new pod would mount. */
function podThatRejectsPolicy(
  set: StoredStatefulSet,
  pods: ClusterObjects["pods"],
  observation: Observation,
): Pod | undefined {
  const template = set.spec?.template;
  if (!mountsPolicy(template)) return undefined;
  return observation.pods.find(({ ordinal, process }) => {
    if (process.kind !== "Running" || process.policy?.error === undefined) return false;
    const image = pods.find((entry) => entry.ordinal === ordinal)?.pod.spec?.containers[0]?.image;
    return image === template?.spec?.containers[0]?.image;
  });
}

function mayRestart({ cluster, pods, members }: Observation): boolean {
  const isVoter = ({ ordinal }: Pod): boolean =>
    members?.some((member) => member.ordinal === ordinal && !member.isLearner) ?? true;
  return !cluster.paused && !cluster.deletion && pods.filter(isVoter).every(({ ready }) => ready);
}

function withRefusal<T extends Pod | Claim>(observed: T, description: string, refusal: string | undefined): T {
  return refusal === undefined
    ? observed
    : { ...observed, replacementRefusal: `the API server would reject ${description} (${refusal})` };
}

/**
 * Builds the pod that the StatefulSet controller would create. Admission policies may check its owner and its labels.
 */
function nextPod(set: StoredStatefulSet, { name, ordinal }: Pod): { readonly metadata: object; readonly spec: object } {
  const { template, serviceName } = set.spec ?? {};
  const { namespace, name: setName, uid } = set.metadata;
  const identity = { "statefulset.kubernetes.io/pod-name": name, "apps.kubernetes.io/pod-index": String(ordinal) };
  const owner = { apiVersion: "apps/v1", kind: "StatefulSet", name: setName, uid, controller: true };
  const data = { name: DATA_VOLUME, persistentVolumeClaim: { claimName: claimName(setName, ordinal) } };
  const { labels, annotations } = template?.metadata ?? {};
  return {
    metadata: { name, namespace, labels: { ...labels, ...identity }, annotations, ownerReferences: [owner] },
    spec: {
      ...template?.spec,
      hostname: name,
      subdomain: serviceName,
      volumes: [data, ...(template?.spec?.volumes ?? [])],
    },
  };
}

/**
 * Returns a pod's ResourceQuota usage. Init containers count in full, which can overstate the usage but never blocks a
 * restart that would succeed.
 */
function podUsage({ spec }: StoredPod): QuotaUsage {
  return (resource) => {
    if (resource === "pods" || resource === "count/pods") return 1;
    const limitsOrRequests = resource.startsWith("limits.") ? "limits" : "requests";
    const name = resource.replace(/^(limits|requests)\./, "");
    const containers = [...(spec?.containers ?? []), ...(spec?.initContainers ?? [])];
    const quantities = [
      ...containers.map(({ resources }) => resources?.[limitsOrRequests]?.[name]),
      spec?.overhead?.[name],
    ];
    return quantities.reduce((sum, quantity) => sum + (quantityValue(quantity ?? 0) ?? 0), 0);
  };
}

function claimUsage({ spec }: StoredClaim): QuotaUsage {
  return (resource) => {
    const name = resource.replace(`${spec?.storageClassName ?? ""}.storageclass.storage.k8s.io/`, "");
    if (name === "persistentvolumeclaims" || name === "count/persistentvolumeclaims") return 1;
    return name === "requests.storage" ? (quantityValue(spec?.resources?.requests?.["storage"] ?? 0) ?? 0) : 0;
  };
}

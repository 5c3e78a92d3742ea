import { SHORT_CALL_LIMITS } from "../../../kube/api-call.ts";
import { statefulSetKind } from "../../../kube/kinds.ts";
import type { PreservedSettings } from "../../../resources/pod/pod-template.ts";
import { quotaBytes } from "../../../resources/pod/server-arguments.ts";
import { statefulSet } from "../../../resources/workload/stateful-set.ts";
import { grownQuotaBytes, renewsVolumes } from "../../../resources/storage/volume-size.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { smallestVolumeBytes } from "../cluster-objects.ts";
import { applyOwnedObject } from "../owned-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { canMountPolicy } from "../observe/observe-policy.ts";
import { observeTemplate } from "../observe/observe-upgrade.ts";
import { objectNames } from "../object-names.ts";
import type { ObjectsWithSecrets } from "../../tls/observe-member-secrets.ts";
import { nextTls } from "../../tls/observe-tls.ts";

/**
 * Sets the StatefulSet's replica count, or creates the StatefulSet if it is missing. No other field of an existing one
 * changes, so a pod template that is refused or postponed does not keep the cluster from growing.
 */
export async function scaleStatefulSet(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  objects: ObjectsWithSecrets,
  replicas: number,
): Promise<void> {
  const { statefulSet: live } = objects;
  if (!live) {
    const preserved = settingsFromPods(dependencies, cluster, objects) ?? freshSettings(dependencies, cluster, objects);
    const object = statefulSet(cluster, dependencies.platform, { replicas, preserved });
    return applyOwnedObject(dependencies, cluster, { kind: "StatefulSet", name: object.metadata.name, object });
  }
  if (live.spec?.replicas === replicas) return;
  const { namespace = "", name, resourceVersion } = live.metadata;
  // The count is based on a cached observation that may be stale. The precondition fails if another operator has set a
  // different count since.
  const patch = { metadata: { resourceVersion }, spec: { replicas } };
  const scaled = await dependencies.client.mergePatch(statefulSetKind, { namespace, name }, patch, SHORT_CALL_LIMITS);
  dependencies.informers.statefulSets.remember(scaled);
}

/**
 * Derives the pod template's settings from an existing pod that matches the spec, so that the pod need not restart. If
 * several pods match, the one with the largest quota is used.
 */
function settingsFromPods(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  objects: ObjectsWithSecrets,
): PreservedSettings | undefined {
  return objects.pods
    .map(({ pod }) => observeTemplate(dependencies, cluster, { metadata: {}, spec: { template: pod } }, objects))
    .flatMap(({ cause, preserved }) => (cause === "None" ? [preserved] : []))
    .toSorted((a, b) => quotaBytes(cluster.spec, b.quota) - quotaBytes(cluster.spec, a.quota))[0];
}

function freshSettings(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  objects: ObjectsWithSecrets,
): PreservedSettings {
  const diskBytes = smallestVolumeBytes(cluster, objects);
  const preservedBytes = grownQuotaBytes(cluster, diskBytes);
  return {
    serviceAccountName: objectNames(dependencies, cluster, undefined).account,
    ...(renewsVolumes(cluster) && { quota: { diskBytes } }),
    ...(preservedBytes !== undefined && { quota: { preservedBytes } }),
    tlsMode: nextTls(dependencies, cluster, objects),
    layout: objects.secrets.layout,
    settings: objects.settings,
    policy: canMountPolicy(dependencies, cluster),
  };
}

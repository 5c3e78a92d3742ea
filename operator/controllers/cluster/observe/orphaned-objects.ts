import { SHORT_CALL_LIMITS } from "../../../kube/api-call.ts";
import { deleteObject } from "../../../kube/delete-object.ts";
import type { Informer } from "../../../kube/informer.ts";
import {
  configMapKind,
  disruptionBudgetKind,
  networkPolicyKind,
  podKind,
  secretKind,
  serviceAccountKind,
  serviceKind,
  statefulSetKind,
} from "../../../kube/kinds.ts";
import type { KubeObject } from "../../../kube/kube-object.ts";
import { keyOf } from "../../../kube/object-key.ts";
import type { ResourceKind } from "../../../kube/resource-kind.ts";
import { inheritedFrom, inheritedPatch, type Entries } from "../../../resources/inherited-metadata.ts";
import { belongsToCluster } from "../../../resources/pod/pod-template.ts";
import { ownerReference } from "../../../resources/owned-metadata.ts";
import type { MetadataMap } from "../../../types/cluster-spec/inherited-metadata-schema.ts";
import { MAX_REPLICAS } from "../../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { clusterSecretNames, statefulSetName } from "../../../types/names.ts";
import { clusterObjects } from "../cluster-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { BY_CLUSTER } from "../../informers.ts";
import { isOwnerless } from "../../own-object.ts";

/** An object that an earlier EtcdCluster of the same name left behind. */
export interface OrphanedObject {
  /** The object's kind and name, for messages. */
  readonly label: string;
  /** Adopts the object, or deletes it so that the cluster can create its own. */
  readonly reclaim: () => Promise<void>;
}

/**
 * Lists the objects that `--cascade=orphan` or a restore of the namespace left without an owner, so that the cluster
 * can adopt them. A StatefulSet or pod that has the former cluster's UID in immutable fields is deleted instead, so
 * that it can be re-created. Deleting it keeps the claims.
 */
export function orphanedObjects(dependencies: ControllerDependencies, cluster: EtcdCluster): readonly OrphanedObject[] {
  const { informers } = dependencies;
  const { name, uid } = cluster.metadata;
  const ownerless = <T extends KubeObject>(informer: Informer<T>): readonly T[] =>
    informer
      .byIndex(BY_CLUSTER, keyOf(cluster))
      .filter((object) => isOwnerless(name, object) && isNotTerminating(object));
  const adoptable = <T extends KubeObject>(kind: ResourceKind<T>, informer: Informer<T>, names?: readonly string[]) =>
    ownerless(informer)
      .filter(({ metadata }) => names?.includes(metadata.name) ?? true)
      .map((object) => orphanToAdopt(dependencies, cluster, { kind, informer }, object));
  const sets = ownerless(informers.statefulSets).filter(({ metadata }) => metadata.name === statefulSetName(name));
  const pods = clusterObjects(informers, cluster).pods.filter(
    ({ pod }) => !belongsToCluster(pod, uid) && isNotTerminating(pod),
  );
  return [
    // Select the Secrets by name, because the Secrets of EtcdUsers have the same labels.
    ...adoptable(secretKind, informers.secrets, clusterSecretNames(name, MAX_REPLICAS)),
    ...adoptable(serviceAccountKind, informers.serviceAccounts),
    ...adoptable(serviceKind, informers.services),
    ...adoptable(configMapKind, informers.configMaps),
    ...adoptable(networkPolicyKind, informers.networkPolicies),
    ...adoptable(disruptionBudgetKind, informers.disruptionBudgets),
    ...sets.map((set) =>
      set.spec && belongsToCluster(set.spec.template, uid)
        ? orphanToAdopt(dependencies, cluster, { kind: statefulSetKind, informer: informers.statefulSets }, set)
        : orphanToDelete(dependencies, statefulSetKind, set),
    ),
    ...pods.map(({ pod }) => orphanToDelete(dependencies, podKind, pod)),
  ];
}

function isNotTerminating({ metadata }: KubeObject): boolean {
  return metadata.deletionTimestamp === undefined;
}

function orphanToAdopt<T extends KubeObject>(
  { client }: ControllerDependencies,
  cluster: EtcdCluster,
  { kind, informer }: { readonly kind: ResourceKind<T>; readonly informer: Informer<T> },
  { metadata }: T,
): OrphanedObject {
  const { name, namespace = "", resourceVersion, ownerReferences = [] } = metadata;
  // An admission policy may reject every update of an object that lacks the inherited entries.
  const entries = inheritedPatch(metadata, inheritedFrom(cluster.spec), ownEntries(cluster, metadata));
  const patch = {
    metadata: { resourceVersion, ...entries, ownerReferences: [...ownerReferences, ownerReference(cluster)] },
  };
  return {
    label: `${kind.kind} ${name}`,
    reclaim: async () =>
      informer.remember(await client.mergePatch(kind, { namespace, name }, patch, SHORT_CALL_LIMITS)),
  };
}

/** Returns the entries that an object has from `spec.service` or `spec.serviceAccount`, which take precedence. */
function ownEntries({ spec }: EtcdCluster, live: Entries): Entries {
  const sources: readonly (Entries | undefined)[] = [spec.service, spec.serviceAccount];
  const own = (map: MetadataMap): Entries[MetadataMap] =>
    Object.fromEntries(
      Object.entries(live[map] ?? {}).filter(([key, value]) =>
        sources.some((source) => source?.[map]?.[key] === value),
      ),
    );
  return { labels: own("labels"), annotations: own("annotations") };
}

function orphanToDelete({ client }: ControllerDependencies, kind: ResourceKind, object: KubeObject): OrphanedObject {
  return {
    label: `${kind.kind} ${object.metadata.name}`,
    reclaim: () => deleteObject(client, kind, object, "same-object", { propagation: "Background" }),
  };
}

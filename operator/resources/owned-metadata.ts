import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { takeoverAnchorName, clusterLabels } from "../types/names.ts";
import type { OwnerReference, OwnedObjectMeta } from "./kubernetes-objects.ts";

/** The fields of an object that an owner reference to it needs. */
export interface Owner {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly uid: string };
}

/**
 * Returns the metadata of an object that belongs to a cluster. It has the cluster's labels, and the cluster as its
 * owner, so that the object is deleted along with the cluster.
 */
export function ownedMetadata(cluster: EtcdCluster, name: string): OwnedObjectMeta {
  return {
    name,
    namespace: cluster.metadata.namespace,
    labels: clusterLabels(cluster.metadata.name),
    ownerReferences: [ownerReference(cluster), ...takeoverAnchorReferences(cluster)],
  };
}

/**
 * Returns the second owner reference during a takeover. The source etcd depends on the members, so their objects must
 * survive a foreground deletion.
 */
function takeoverAnchorReferences({ metadata, status }: EtcdCluster): readonly OwnerReference[] {
  const uid = status?.takeOver?.anchorUID;
  return uid === undefined
    ? []
    : [{ apiVersion: "v1", kind: "ConfigMap", name: takeoverAnchorName(metadata.name), uid }];
}

/** Returns the owner reference that makes the given owner the single controller of an object. */
export function ownerReference({ apiVersion, kind, metadata: { name, uid } }: Owner): OwnerReference {
  return { apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true };
}

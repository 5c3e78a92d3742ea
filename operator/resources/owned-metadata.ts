import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { takeoverAnchorName, clusterLabels } from "../types/names.ts";
import type { OwnerReference, OwnedObjectMeta } from "./kubernetes-objects.ts";

/** The fields that are needed to build an owner reference to an object. */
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
 * Returns the reference to a second owner, the anchor ConfigMap, while the cluster takes over from a running etcd. That
 * etcd depends on this cluster's members, so their objects must survive a foreground deletion of the EtcdCluster.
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

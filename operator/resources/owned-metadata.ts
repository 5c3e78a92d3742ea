import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { takeoverAnchorName, clusterLabels } from "../types/names.ts";
import type { OwnerReference, OwnedObjectMeta } from "./kubernetes-objects.ts";

/** What ownership needs to know of an owner. */
export interface Owner {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly uid: string };
}

/** Metadata of an object of a cluster: its labels, and the cluster as its owner, so that it goes when the cluster goes. */
export function ownedMetadata(cluster: EtcdCluster, name: string): OwnedObjectMeta {
  return {
    name,
    namespace: cluster.metadata.namespace,
    labels: clusterLabels(cluster.metadata.name),
    ownerReferences: [ownerReference(cluster), ...takeoverAnchorReferences(cluster)],
  };
}

/** During a takeover the etcd needs the members, so a second owner keeps their objects through a foreground deletion. */
function takeoverAnchorReferences({ metadata, status }: EtcdCluster): readonly OwnerReference[] {
  const uid = status?.takeOver?.anchorUID;
  return uid === undefined
    ? []
    : [{ apiVersion: "v1", kind: "ConfigMap", name: takeoverAnchorName(metadata.name), uid }];
}

/** The one controller of an object. */
export function ownerReference({ apiVersion, kind, metadata: { name, uid } }: Owner): OwnerReference {
  return { apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true };
}

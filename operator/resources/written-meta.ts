import type { EtcdCluster } from "../types/etcd-cluster.ts";
import { anchorName, clusterLabels } from "../types/names.ts";
import type { OwnerReference, WrittenMeta } from "./kubernetes-objects.ts";

/** What ownership needs to know of an owner. */
export interface Owner {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly uid: string };
}

/** Metadata of an object of a cluster: its labels, and the cluster as its owner, so that it goes when the cluster goes. */
export function metaOf(cluster: EtcdCluster, name: string): WrittenMeta {
  return {
    name,
    namespace: cluster.metadata.namespace,
    labels: clusterLabels(cluster.metadata.name),
    ownerReferences: [ownerReference(cluster), ...anchorOf(cluster)],
  };
}

/** During a takeover the etcd needs the members, so a second owner keeps their objects through a foreground deletion. */
function anchorOf({ metadata, status }: EtcdCluster): readonly OwnerReference[] {
  const uid = status?.takeOver?.anchorUID;
  return uid === undefined ? [] : [{ apiVersion: "v1", kind: "ConfigMap", name: anchorName(metadata.name), uid }];
}

/** The one controller of an object. */
export function ownerReference({ apiVersion, kind, metadata: { name, uid } }: Owner): OwnerReference {
  return { apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true };
}

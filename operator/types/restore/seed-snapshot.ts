import type { EtcdCluster } from "../cluster/etcd-cluster.ts";

/** A reference to a snapshot in a store, as it appears in a spec or a status. */
export interface SeedSnapshot {
  readonly storeRef: { readonly name: string };
  readonly key: string;
  readonly sha256?: string;
  readonly bumpRevision?: boolean;
}

/**
 * Returns the snapshot that the seed (a cluster's first member) starts from. Returns undefined if the seed starts
 * empty, if it starts on a volume that is adopted from a deleted cluster, or once the cluster has an ID.
 */
export function seedSnapshot({ spec, status }: EtcdCluster): SeedSnapshot | undefined {
  if (status?.clusterID !== undefined) return undefined;
  // A restored cluster that is re-created from its YAML still names the snapshot, but the volumes that it adopts are
  // newer.
  return status?.restoring ?? (spec.bootstrap?.adopt === undefined ? spec.bootstrap?.restore : undefined);
}

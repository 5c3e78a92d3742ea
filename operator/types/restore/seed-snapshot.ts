import type { EtcdCluster } from "../cluster/etcd-cluster.ts";

/** A snapshot in a store, as objects name it. */
export interface SeedSnapshot {
  readonly storeRef: { readonly name: string };
  readonly key: string;
  readonly sha256?: string;
}

/** The snapshot that a cluster's first member begins with; undefined if it begins empty, and as soon as the cluster has its id. */
export function seedSnapshot({ spec, status }: EtcdCluster): SeedSnapshot | undefined {
  if (status?.clusterID !== undefined) return undefined;
  // A restored cluster that is created again from its YAML still names the snapshot, but its volumes are newer.
  return status?.restoring ?? (spec.bootstrap?.adopt === undefined ? spec.bootstrap?.restore : undefined);
}

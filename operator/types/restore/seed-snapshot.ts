import type { EtcdCluster } from "../cluster/etcd-cluster.ts";
import { isAwaitingPartner } from "../cluster/partner-state.ts";
import { replacementOf } from "../cluster/seeding-schema.ts";

/** A reference to a snapshot in a store, as it appears in a spec or a status. */
export interface SeedSnapshot {
  readonly storeRef: { readonly name: string };
  readonly key: string;
  readonly sha256?: string;
  readonly bumpRevision?: boolean;
}

/**
 * Returns the snapshot that the seed (a cluster's first member) starts from. Returns undefined if the seed starts
 * empty, if it starts on a volume that is adopted from a deleted cluster, or once the cluster has an ID. A new
 * standby has no seed, and a failover in place has no snapshot.
 */
export function seedSnapshot(cluster: EtcdCluster): SeedSnapshot | undefined {
  const { spec, status } = cluster;
  if (status?.clusterID !== undefined || isAwaitingPartner(cluster)) return undefined;
  if (replacementOf(status)) return status?.seeding?.snapshot;
  // A restored cluster that is re-created from its YAML still names the snapshot, but the volumes that it adopts are
  // newer.
  return spec.bootstrap?.adopt === undefined ? spec.bootstrap?.restore : undefined;
}

/** Returns the ordinal of the volume that receives the snapshot. */
export function restoredOrdinal({ status }: Pick<EtcdCluster, "status">): number {
  return status?.seeding?.ordinal ?? 0;
}

/** Checks whether the revision jumps in a cluster's restore. Only a new cluster can decline that. */
export function bumpsRevision({ spec, status }: Pick<EtcdCluster, "spec" | "status">): boolean {
  return replacementOf(status) !== undefined || spec.bootstrap?.restore?.bumpRevision !== false;
}

/** The revisions that clients may have seen, above which a restored cluster starts. */
export interface UsedRevisions {
  /** The highest one that Kubernetes has recorded. */
  readonly highest: number;
  /** The clusters whose backups and archives in the store may show a higher one, each as `namespace/name`. */
  readonly clusters: readonly string[];
}

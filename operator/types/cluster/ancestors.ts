import { clusterUidOfKey } from "../backup/backup-layout.ts";
import type { EtcdCluster } from "./etcd-cluster.ts";
import type { Ancestor } from "./seeding-schema.ts";

/**
 * Returns the clusters that a cluster descends from. The key that it was bootstrapped from names one more. Returns
 * undefined if nothing records its origin, as after an adoption, for a standby, or for a stored cluster.
 */
export function ancestorsOf({ metadata, spec, status }: EtcdCluster): readonly Ancestor[] | undefined {
  const recorded = status?.lineage?.ancestors;
  const { restore, adopt } = spec.bootstrap ?? {};
  const id = adopt === undefined ? clusterUidOfKey(restore?.key) : undefined;
  const until = metadata.creationTimestamp;
  if (id === undefined || until === undefined) return recorded;
  return [...(recorded ?? []), { id, until }];
}

import type { Cluster } from "../../../plan/cluster/observation.ts";
import { wasBootstrapped } from "../../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { DefragmentMode } from "../../../types/cluster-spec/maintenance-schema.ts";

/** Returns the settings that determine how the operator keeps a cluster within its storage quota. */
export function spaceSettings(
  cluster: EtcdCluster,
): Pick<Cluster, "defragment" | "autoGrowLimit" | "hasAutoCompaction"> {
  const { storage, server } = cluster.spec;
  return {
    defragment: defragmentMode(cluster),
    hasAutoCompaction: server.autoCompaction !== undefined,
    ...(storage.autoGrow && { autoGrowLimit: String(storage.autoGrow.limit) }),
  };
}

/**
 * Returns the defragmentation mode. The default is chosen when the cluster is bootstrapped, so an operator upgrade
 * changes no existing cluster.
 */
function defragmentMode(cluster: EtcdCluster): DefragmentMode {
  const { spec, status } = cluster;
  if (spec.maintenance?.defragment !== undefined) return spec.maintenance.defragment;
  if (wasBootstrapped(cluster)) return status?.maintenance?.defragment ?? "Disabled";
  return spec.bootstrap?.adopt === undefined ? "Automatic" : "Disabled";
}

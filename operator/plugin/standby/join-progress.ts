import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { isTrue } from "../../types/condition.ts";
import { clusterProgress, type Progress } from "../follow.ts";

/** Follows a site until it is a standby that matches its spec, and is in sync. */
export function joinProgress(cluster: EtcdCluster): Progress {
  const { role, name } = cluster.status?.partner ?? {};
  const isInSync = role === "Standby" && isTrue(cluster.status?.conditions, "StandbyInSync");
  const result = isInSync ? `${cluster.metadata.name} is the standby of ${String(name)}` : undefined;
  return clusterProgress(cluster, [], result);
}

import type { ClusterAddress } from "../names.ts";
import type { EtcdCluster } from "./etcd-cluster.ts";
import { wasBootstrapped } from "./incarnation.ts";

/** Checks whether the cluster has no data yet, and is to get it from its partner. */
export function isAwaitingPartner(cluster: EtcdCluster): boolean {
  const { spec, status } = cluster;
  const hasData = wasBootstrapped(cluster) || status?.seeding?.permit !== undefined;
  return spec.partner !== undefined && !hasData && spec.bootstrap?.adopt === undefined;
}

/** Checks whether the status shows that the partner has voters. */
export function followsPartner({ status }: EtcdCluster): boolean {
  return status?.partner !== undefined && status.partner.role !== "Primary";
}

/** Returns the partner whose members the peer ports admit. A standby keeps a partner that has left its spec. */
export function admittedPartner(cluster: EtcdCluster): ClusterAddress | undefined {
  return cluster.spec.partner ?? (followsPartner(cluster) ? cluster.status?.partner : undefined);
}

import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ServiceAccount } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/** Builds the members' dedicated ServiceAccount. It has no permissions, because members never call the API server. */
export function serviceAccount(cluster: EtcdCluster, name: string): ServiceAccount {
  return {
    apiVersion: "v1",
    kind: "ServiceAccount",
    metadata: ownedMetadata(cluster, name),
    automountServiceAccountToken: false,
  };
}

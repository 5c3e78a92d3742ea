import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ServiceAccount } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/** Tells Kubernetes that members are somebody of their own, who may do nothing: they never talk to the API server. */
export function serviceAccount(cluster: EtcdCluster, name: string): ServiceAccount {
  return {
    apiVersion: "v1",
    kind: "ServiceAccount",
    metadata: ownedMetadata(cluster, name),
    automountServiceAccountToken: false,
  };
}

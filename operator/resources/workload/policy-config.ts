import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { POLICY_FILE_KEY, policyConfigName } from "../../types/names.ts";
import type { ConfigMap } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/** Builds the ConfigMap that holds the members' policy file. `text` must be valid, or no member could start. */
export function policyConfig(cluster: EtcdCluster, text: string): ConfigMap {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: ownedMetadata(cluster, policyConfigName(cluster.metadata.name)),
    data: { [POLICY_FILE_KEY]: text },
  };
}

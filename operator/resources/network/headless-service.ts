import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { memberSelector, peerServiceName, PORTS } from "../../types/names.ts";
import type { Service } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/**
 * Builds the headless Service that gives every pod its own DNS name. It also publishes pods that are not ready, because
 * members must reach each other to become ready.
 */
export function headlessService(cluster: EtcdCluster): Service {
  const { name } = cluster.metadata;
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: ownedMetadata(cluster, peerServiceName(name)),
    spec: {
      type: "ClusterIP",
      clusterIP: "None",
      publishNotReadyAddresses: true,
      selector: memberSelector(name),
      ports: [
        { name: "client", port: PORTS.client, targetPort: "client", protocol: "TCP" },
        { name: "peer", port: PORTS.peer, targetPort: "peer", protocol: "TCP" },
      ],
    },
  };
}

import { incarnationLabels } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { clientServiceName, memberSelector, PORTS, LABELS } from "../../types/names.ts";
import type { Service } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/**
 * Builds the Service that routes clients to the serving members. It routes only to ready pods, and learners are never
 * ready. Fields that the spec omits are not written, so a node port or a load balancer class remains owned by the
 * controller that chose it.
 *
 * `selectsIncarnation` excludes the pods from before the last in-place restore. `selectsServing` excludes the members
 * that are about to be removed.
 */
export function clientService(cluster: EtcdCluster, selectsIncarnation = true, selectsServing = false): Service {
  const { name } = cluster.metadata;
  const { type = "ClusterIP", annotations, labels, nodePort, ...passthroughFields } = cluster.spec.service ?? {};
  const metadata = ownedMetadata(cluster, clientServiceName(name));
  const port = { name: "client", port: PORTS.client, targetPort: "client", protocol: "TCP" } as const;
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { ...metadata, labels: { ...labels, ...metadata.labels }, ...(annotations && { annotations }) },
    spec: {
      type,
      selector: {
        ...memberSelector(name),
        ...(selectsIncarnation && incarnationLabels(cluster)),
        ...(selectsServing && { [LABELS.serving]: "true" }),
      },
      ports: [{ ...port, ...(nodePort !== undefined && { nodePort }) }],
      ...passthroughFields,
    },
  };
}

import type { serviceKind } from "../../kube/kinds.ts";
import type { DesiredKubeObject } from "../../kube/kube-object.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { isTrue } from "../../types/condition.ts";
import { ordinalOfPod, podName, PORTS, type ClusterAddress } from "../../types/names.ts";

/** On a link Service: the cluster whose pod it leads to. The operator does not own these Services. */
export const LINK_LABEL = "kvorum.io/link-of";

/** Keep a load balancer off the internet on AWS, Azure and GKE. On GKE, another region also needs global access. */
const INTERNAL_ANNOTATIONS = {
  "service.beta.kubernetes.io/aws-load-balancer-internal": "true",
  "service.beta.kubernetes.io/aws-load-balancer-scheme": "internal",
  "service.beta.kubernetes.io/azure-load-balancer-internal": "true",
  "networking.gke.io/load-balancer-type": "Internal",
  "networking.gke.io/internal-load-balancer-allow-global-access": "true",
};

export type StoredService = NonNullable<(typeof serviceKind)["objects"]>;

/** Returns the name of the Service through which the other site reaches a pod. */
export function linkServiceName(cluster: string, ordinal: number): string {
  return `${podName(cluster, ordinal)}-link`;
}

/** Builds that Service. It also leads to a pod that is not ready, because a member needs its peers to become ready. */
export function linkService(
  { name, namespace }: ClusterAddress,
  ordinal: number,
  annotations: Readonly<Record<string, string>>,
): DesiredKubeObject {
  const service = {
    apiVersion: "v1",
    kind: "Service",
    metadata: {
      name: linkServiceName(name, ordinal),
      namespace,
      labels: { [LINK_LABEL]: name },
      annotations: { ...INTERNAL_ANNOTATIONS, ...annotations },
    },
    spec: {
      type: "LoadBalancer",
      publishNotReadyAddresses: true,
      selector: { "statefulset.kubernetes.io/pod-name": podName(name, ordinal) },
      ports: (["client", "peer"] as const).map((port) => ({ name: port, port: PORTS[port], protocol: "TCP" })),
    },
  };
  return service;
}

/** Returns the host of each pod's load balancer, or undefined where there is none yet. AWS assigns only a name. */
export function linkHosts(cluster: string, count: number, services: readonly StoredService[]): (string | undefined)[] {
  return Array.from({ length: count }, (_, ordinal) => {
    const service = services.find(({ metadata }) => metadata.name === linkServiceName(cluster, ordinal));
    const [ingress] = service?.status?.loadBalancer?.ingress ?? [];
    return ingress?.ip ?? ingress?.hostname;
  });
}

/** Returns the number of pods that need a link. A kept volume moves a member beyond `spec.replicas`. */
export function linkedPods({ metadata, spec, status }: EtcdCluster): number {
  const members = isTrue(status?.conditions, "VolumesKept") ? (status?.members ?? []) : [];
  return Math.max(spec.replicas, ...members.map(({ name }) => (ordinalOfPod(metadata.name, name) ?? 0) + 1));
}

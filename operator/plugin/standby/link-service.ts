import { BlockList, isIPv6 } from "node:net";
import type { serviceKind } from "../../kube/kinds.ts";
import type { DesiredKubeObject } from "../../kube/kube-object.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { isTrue } from "../../types/condition.ts";
import { ordinalOfPod, podName, PORTS, type ClusterAddress } from "../../types/names.ts";

/** On a link Service: the cluster whose pod it leads to. The operator does not own these Services. */
export const LINK_LABEL = "kvorum.io/link-of";

/** Keep a load balancer off the internet on the large clouds. On GKE, another region also needs global access. */
const INTERNAL_ANNOTATIONS = {
  "service.beta.kubernetes.io/aws-load-balancer-internal": "true",
  "service.beta.kubernetes.io/aws-load-balancer-scheme": "internal",
  "service.beta.kubernetes.io/azure-load-balancer-internal": "true",
  "service.beta.kubernetes.io/alibaba-cloud-loadbalancer-address-type": "intranet",
  "service.beta.kubernetes.io/oci-load-balancer-internal": "true",
  "service.beta.kubernetes.io/openstack-internal-load-balancer": "true",
  "service.kubernetes.io/ibm-load-balancer-cloud-provider-ip-type": "private",
  "networking.gke.io/load-balancer-type": "Internal",
  "networking.gke.io/internal-load-balancer-allow-global-access": "true",
};

/** The ranges that the internet does not route, and that networks use for their own machines. */
const PRIVATE_RANGES = new BlockList();
for (const range of [
  "10.0.0.0/8",
  "100.64.0.0/10",
  "127.0.0.0/8",
  "172.16.0.0/12",
  "192.168.0.0/16",
  "198.18.0.0/15",
  "240.0.0.0/4",
  "fc00::/7",
]) {
  const [address = "", bits] = range.split("/");
  PRIVATE_RANGES.addSubnet(address, Number(bits), isIPv6(address) ? "ipv6" : "ipv4");
}

export const PUBLIC_LINK_REMEDY =
  "Delete those Services, and pass your cloud's annotation for an internal load balancer with --annotation. To keep them, list the other site's addresses in spec.partner.peers, or pass them to add-standby with --peers.";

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

/** Returns the ordinals below `count` that have no link Service. */
export function missingLinks(cluster: string, count: number, services: readonly StoredService[]): readonly number[] {
  const existing = new Set(services.map(({ metadata }) => metadata.name));
  return [...Array(count).keys()].filter((ordinal) => !existing.has(linkServiceName(cluster, ordinal)));
}

const isPublic = ({ ip }: { readonly ip?: string }): boolean =>
  ip !== undefined && !PRIVATE_RANGES.check(ip, isIPv6(ip) ? "ipv6" : "ipv4");

/** Describes the link Services that have a public IP address, and accept every source. */
export function publicLinks(services: readonly StoredService[]): string | undefined {
  const exposed = services.filter(
    ({ spec, status }) => !spec?.loadBalancerSourceRanges?.length && status?.loadBalancer?.ingress?.some(isPublic),
  );
  if (exposed.length === 0) return undefined;
  return `the load balancers of ${exposed.map(({ metadata }) => metadata.name).join(", ")} have public addresses`;
}

/** Returns the number of pods that need a link. A kept volume moves a member beyond `spec.replicas`. */
export function linkedPods({ metadata, spec, status }: EtcdCluster): number {
  const members = isTrue(status?.conditions, "VolumesKept") ? (status?.members ?? []) : [];
  return Math.max(spec.replicas, ...members.map(({ name }) => (ordinalOfPod(metadata.name, name) ?? 0) + 1));
}

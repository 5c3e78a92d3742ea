import type { AccessPeer } from "../../types/cluster-spec/access-schema.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS, LABELS, memberObjectName, memberSelector, PORTS } from "../../types/names.ts";
import { isTakingOver } from "../../types/cluster-spec/takeover-schema.ts";
import type { NetworkPolicy, PolicyPort } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/** Every namespace has its name as a label (Kubernetes 1.21). */
const NAMESPACE_NAME = "kubernetes.io/metadata.name";

const tcp = (port: number): PolicyPort => ({ port, protocol: "TCP" });

/**
 * Who may reach the client port. Whoever comes by a node port or a load balancer often has a node's address here, which nobody can
 * name beforehand, and any pod can come that way, too: where the Service is open to the outside and the spec names nobody, so is the port.
 */
function clientRules({ access, service }: EtcdCluster["spec"]): NetworkPolicy["spec"]["ingress"] {
  const ports = [tcp(PORTS.client)];
  const isExposed = service !== undefined && service.type !== "ClusterIP";
  if (!access?.clients && isExposed) return [{ ports }];
  return rulesFor(access?.clients ?? [{ podSelector: {} }], ports);
}

/** Namespaces, not labels of pods: any tenant can give his pods those. */
const MONITORING: readonly AccessPeer[] = [
  { namespaceSelector: { matchLabels: { [NAMESPACE_NAME]: "monitoring" } } },
  { namespaceSelector: { matchLabels: { [LABELS.monitoring]: "true" } } },
];

function metricsRules({ access }: EtcdCluster["spec"], staysOpen: boolean): NetworkPolicy["spec"]["ingress"] {
  const ports = [tcp(PORTS.metrics)];
  return staysOpen ? [{ ports }] : rulesFor(access?.metrics ?? MONITORING, ports);
}

/** A rule without anybody in it would let everybody in. */
function rulesFor(from: readonly AccessPeer[], ports: readonly PolicyPort[]): NetworkPolicy["spec"]["ingress"] {
  return from.length > 0 ? [{ from, ports }] : [];
}

/** What decides about a policy beside the spec. */
export interface PolicyState {
  /** There is one though no clients are named. */
  readonly isRestricted: boolean;
  /** The one that there is lets everybody read metrics, as those of earlier releases do: an upgrade cuts no monitoring off. */
  readonly areMetricsOpen: boolean;
  /** Where the operator's pod is. */
  readonly operatorNamespace: string;
}

/**
 * Tells the network who may reach the members: each other; the operator and the Jobs of backups; clients, on the client port;
 * the monitoring, on the port for metrics; and anybody, on the one that serves health alone. Undefined if no policy is wanted.
 */
export function networkPolicy(
  cluster: EtcdCluster,
  { isRestricted, areMetricsOpen, operatorNamespace }: PolicyState,
): NetworkPolicy | undefined {
  const { metadata, spec } = cluster;
  if (spec.access?.networkPolicy === "None" || !(isRestricted || spec.access?.clients)) return undefined;
  const members = { podSelector: { matchLabels: memberSelector(metadata.name) } };
  const operator = { namespaceSelector: { matchLabels: { [NAMESPACE_NAME]: operatorNamespace } } };
  const jobs = { podSelector: { matchExpressions: [{ key: LABELS.backup, operator: "Exists" }] } } as const;
  const staysOpen = areMetricsOpen && !spec.access?.metrics;
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: {
      ...ownedMetadata(cluster, memberObjectName(metadata.name)),
      ...(!staysOpen && { annotations: { [ANNOTATIONS.metricsClosed]: "true" } }),
    },
    spec: {
      podSelector: { matchLabels: memberSelector(metadata.name) },
      policyTypes: ["Ingress"],
      ingress: [
        { from: [members, ...(isTakingOver(cluster.status) ? [{ podSelector: {} }] : [])], ports: [tcp(PORTS.peer)] },
        { from: [operator, jobs], ports: [tcp(PORTS.client), tcp(PORTS.peer)] },
        ...clientRules(spec),
        ...metricsRules(spec, staysOpen),
        { ports: [tcp(PORTS.health)] },
      ],
    },
  };
}

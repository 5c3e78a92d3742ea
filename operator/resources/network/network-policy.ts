import type { AccessPeer } from "../../types/cluster-spec/access-schema.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { LABELS, memberObjectName, memberSelector, PORTS } from "../../types/names.ts";
import { isTakingOver } from "../../types/cluster-spec/takeover-schema.ts";
import type { NetworkPolicy, PolicyPort } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/** The label that holds the name of every namespace, since Kubernetes 1.21. */
const NAMESPACE_NAME_LABEL = "kubernetes.io/metadata.name";

const tcp = (port: number): PolicyPort => ({ port, protocol: "TCP" });

/**
 * Returns the ingress rules for the client port. If the Service is exposed outside Kubernetes and the spec lists no
 * clients, the port is open to all sources. Traffic through a node port or a load balancer often arrives with a node's
 * address, which cannot be known in advance, and any pod can take that route too.
 */
function clientRules({ access, service }: EtcdCluster["spec"]): NetworkPolicy["spec"]["ingress"] {
  const ports = [tcp(PORTS.client)];
  const isExposed = service !== undefined && service.type !== "ClusterIP";
  if (!access?.clients && isExposed) return [{ ports }];
  return rulesFor(access?.clients ?? [{ podSelector: {} }], ports);
}

/**
 * Returns the ingress rules for the other site. Without `peers`, they admit all sources, for the same reason. No list of
 * ranges would do that, because Cilium matches no node with an `ipBlock`. A cluster with a partner requires TLS.
 */
function partnerRules({ partner }: EtcdCluster["spec"]): NetworkPolicy["spec"]["ingress"] {
  const ports = [tcp(PORTS.client), tcp(PORTS.peer)];
  return partner && !partner.peers ? [{ ports }] : rulesFor(partner?.peers ?? [], ports);
}

/**
 * The default sources for the metrics port. They select namespaces and not pod labels, because any tenant can label its
 * own pods.
 */
const MONITORING_PEERS: readonly AccessPeer[] = [
  { namespaceSelector: { matchLabels: { [NAMESPACE_NAME_LABEL]: "monitoring" } } },
  { namespaceSelector: { matchLabels: { [LABELS.monitoring]: "true" } } },
];

/**
 * Returns the rule that allows these sources. Returns no rule for an empty list, because a rule with an empty `from`
 * would allow all sources.
 */
function rulesFor(from: readonly AccessPeer[], ports: readonly PolicyPort[]): NetworkPolicy["spec"]["ingress"] {
  return from.length > 0 ? [{ from, ports }] : [];
}

/**
 * Builds the members' NetworkPolicy. `operatorNamespace` is that of the operator's pod. The policy allows:
 * - the members on the peer port,
 * - all pods of the namespace on the peer port, while the cluster takes over from a running etcd,
 * - the operator's namespace, backup Jobs and the partner's site on the client and peer ports,
 * - clients on the client port,
 * - monitoring on the metrics port,
 * - all sources on the health port.
 */
export function networkPolicy(cluster: EtcdCluster, operatorNamespace: string): NetworkPolicy {
  const { metadata, spec } = cluster;
  const members = { podSelector: { matchLabels: memberSelector(metadata.name) } };
  const operator = { namespaceSelector: { matchLabels: { [NAMESPACE_NAME_LABEL]: operatorNamespace } } };
  const jobs = { podSelector: { matchExpressions: [{ key: LABELS.backup, operator: "Exists" }] } } as const;
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: ownedMetadata(cluster, memberObjectName(metadata.name)),
    spec: {
      podSelector: { matchLabels: memberSelector(metadata.name) },
      policyTypes: ["Ingress"],
      ingress: [
        { from: [members, ...(isTakingOver(cluster.status) ? [{ podSelector: {} }] : [])], ports: [tcp(PORTS.peer)] },
        { from: [operator, jobs], ports: [tcp(PORTS.client), tcp(PORTS.peer)] },
        ...partnerRules(spec),
        ...clientRules(spec),
        ...rulesFor(spec.access?.metrics ?? MONITORING_PEERS, [tcp(PORTS.metrics)]),
        { ports: [tcp(PORTS.health)] },
      ],
    },
  };
}

import { addresses, nodeName } from "./layout.ts";
import { COREDNS_IMAGE } from "./program-image.ts";

/** How long DNS answers are cached. A cluster with workers has the time of Kubernetes' own add-on. */
export const ONE_NODE_DNS_TTL_SECONDS = 5;
export const WORKERS_DNS_TTL_SECONDS = 30;

/** The provisioner's name, as it appears on claims and volumes. */
export const PROVISIONER = "kvorum.io/folder";

/** The storage class whose volumes follow their pod to any node. The volumes of the other classes stay on one node. */
export const ROAMING_CLASS = "roaming";

/** Returns the objects to create in a new cluster: cluster DNS and the storage classes. */
export function clusterObjects(): readonly object[] {
  return [...storageClasses(), ...dnsRbacObjects(), ...dnsObjects(ONE_NODE_DNS_TTL_SECONDS)];
}

function storageClasses(): readonly object[] {
  const common = {
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    provisioner: PROVISIONER,
    reclaimPolicy: "Delete",
    volumeBindingMode: "WaitForFirstConsumer",
  };
  return [
    {
      ...common,
      metadata: { name: "standard", annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
    },
    { ...common, metadata: { name: "expandable" }, allowVolumeExpansion: true },
    { ...common, metadata: { name: ROAMING_CLASS } },
  ];
}

const corednsMetadata = { name: "coredns", namespace: "kube-system" } as const;
const labels = { "k8s-app": "kube-dns" } as const;

function dnsRbacObjects(): readonly object[] {
  const rbac = "rbac.authorization.k8s.io";
  const verbs = ["list", "watch"];
  const role = { apiGroup: rbac, kind: "ClusterRole", name: "system:coredns" };
  return [
    { apiVersion: "v1", kind: "ServiceAccount", metadata: corednsMetadata },
    {
      apiVersion: `${rbac}/v1`,
      kind: role.kind,
      metadata: { name: role.name },
      rules: [
        { apiGroups: [""], resources: ["services", "pods", "namespaces"], verbs },
        { apiGroups: ["discovery.k8s.io"], resources: ["endpointslices"], verbs },
      ],
    },
    {
      apiVersion: `${rbac}/v1`,
      kind: "ClusterRoleBinding",
      metadata: { name: role.name },
      roleRef: role,
      subjects: [{ kind: "ServiceAccount", ...corednsMetadata }],
    },
  ];
}

/**
 * CoreDNS forwards no queries. The cluster resolves only its own names, so nothing in it depends on the outside
 * network.
 */
const corefile = (ttlSeconds: number): string => `.:53 {
  errors
  health
  ready
  kubernetes cluster.local in-addr.arpa ip6.arpa {
    ttl ${String(ttlSeconds)}
  }
  cache ${String(ttlSeconds)}
  reload
}
`;

/** Returns CoreDNS, which runs on the first node and caches its answers for the given time. */
export function dnsObjects(ttlSeconds: number): readonly object[] {
  const container = {
    name: "coredns",
    image: COREDNS_IMAGE,
    imagePullPolicy: "Never",
    args: ["-conf", "/etc/coredns/Corefile"],
    securityContext: { runAsUser: 0 },
    readinessProbe: { httpGet: { path: "/ready", port: 8181 }, periodSeconds: 1 },
    volumeMounts: [{ name: "config", mountPath: "/etc/coredns" }],
  };
  const spec = {
    serviceAccountName: corednsMetadata.name,
    nodeName,
    dnsPolicy: "Default",
    priorityClassName: "system-cluster-critical",
    containers: [container],
    volumes: [{ name: "config", configMap: { name: corednsMetadata.name } }],
  };
  const port = { port: 53, targetPort: 53 };
  return [
    { apiVersion: "v1", kind: "ConfigMap", metadata: corednsMetadata, data: { Corefile: corefile(ttlSeconds) } },
    {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: corednsMetadata,
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels, annotations: { ttl: String(ttlSeconds) } }, spec },
      },
    },
    {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "kube-dns", namespace: corednsMetadata.namespace },
      spec: {
        clusterIP: addresses.dnsService,
        selector: labels,
        ports: [
          { name: "dns", protocol: "UDP", ...port },
          { name: "dns-tcp", protocol: "TCP", ...port },
        ],
      },
    },
  ];
}

import { addresses } from "./layout.ts";
import { COREDNS_IMAGE } from "./program-image.ts";

/** The provisioner's name, as it appears on claims and volumes. */
export const PROVISIONER = "kvorum.io/folder";

/** Returns the objects to create in a new cluster: cluster DNS and the storage classes. */
export function clusterObjects(): readonly object[] {
  return [...storageClasses(), ...dnsRbacObjects(), ...dnsObjects()];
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
const COREFILE = `.:53 {
  errors
  health
  ready
  kubernetes cluster.local in-addr.arpa ip6.arpa {
    ttl 5
  }
  cache 5
  reload
}
`;

function dnsObjects(): readonly object[] {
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
    dnsPolicy: "Default",
    priorityClassName: "system-cluster-critical",
    containers: [container],
    volumes: [{ name: "config", configMap: { name: corednsMetadata.name } }],
  };
  const port = { port: 53, targetPort: 53 };
  return [
    { apiVersion: "v1", kind: "ConfigMap", metadata: corednsMetadata, data: { Corefile: COREFILE } },
    {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: corednsMetadata,
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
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

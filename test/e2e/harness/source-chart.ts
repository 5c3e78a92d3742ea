import { generateKeyPairSync } from "node:crypto";

/** The root user of the source etcd, which is the existing etcd that a scenario imports or takes over. */
export const ROOT = { name: "root", password: "a secret" };
/** A second client port, for the scenarios with TLS. */
export const TLS_PORT = 2389;
const METRICS_PORT = 2381;

const labels = {
  "app.kubernetes.io/name": "etcd",
  "app.kubernetes.io/instance": "etcd",
  "app.kubernetes.io/component": "etcd",
};
const ports = [
  { name: "client", port: 2379 },
  { name: "peer", port: 2380 },
  { name: "tls", port: TLS_PORT },
];
const manifest = (apiVersion, kind, name, rest) => ({ apiVersion, kind, metadata: { name, labels }, ...rest });

/**
 * Returns the objects of a Helm release `etcd` that mimics Bitnami's chart 12.0.20 with its defaults: the same names,
 * labels, Secrets, volumes, advertised URLs, JWTs, NetworkPolicy and PodDisruptionBudget. The pods run plain etcd,
 * without Bitnami's scripts.
 */
export function sourceChart(source) {
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const selector = { matchLabels: labels };
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  return [
    manifest("v1", "Secret", "etcd", { stringData: { "etcd-root-password": ROOT.password } }),
    manifest("v1", "Secret", "etcd-jwt-token", {
      stringData: { "jwt-token.pem": privateKey.export({ type: "pkcs1", format: "pem" }) },
    }),
    manifest("v1", "Service", "etcd", { spec: { selector: labels, ports } }),
    manifest("v1", "Service", "etcd-headless", {
      spec: { selector: labels, ports, clusterIP: "None", publishNotReadyAddresses: true },
    }),
    manifest("networking.k8s.io/v1", "NetworkPolicy", "etcd", {
      spec: {
        podSelector: selector,
        policyTypes: ["Ingress", "Egress"],
        ingress: [{ ports: ports.map(({ port }) => ({ port })) }],
        egress: [{}],
      },
    }),
    manifest("policy/v1", "PodDisruptionBudget", "etcd", { spec: { selector, maxUnavailable: 1 } }),
    manifest("apps/v1", "StatefulSet", "etcd", {
      spec: {
        replicas: source.replicas,
        serviceName: "etcd-headless",
        podManagementPolicy: "Parallel",
        selector,
        template: { metadata: { labels }, spec: podSpec(source) },
        volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }],
      },
    }),
  ];
}

function podSpec(source) {
  const container = {
    name: "etcd",
    image: source.image,
    imagePullPolicy: "Never",
    args: etcdFlags(source),
    env: [{ name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } }],
    // On a busy node, a pod without requests gets almost no CPU beside Kvorum's members, which have them.
    resources: { requests: { cpu: "100m" } },
    readinessProbe: { httpGet: { path: "/readyz", port: METRICS_PORT }, periodSeconds: 1 },
    volumeMounts: ["data", "tls", "peer", "jwt"].map((name) => ({ name, mountPath: `/${name}` })),
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
  };
  return {
    securityContext: { runAsNonRoot: true, runAsUser: 1001, fsGroup: 1001, seccompProfile: { type: "RuntimeDefault" } },
    containers: [container],
    volumes: [
      { name: "tls", secret: { secretName: "server", optional: true } },
      { name: "peer", secret: { secretName: "peer", optional: true } },
      { name: "jwt", secret: { secretName: "etcd-jwt-token" } },
    ],
  };
}

const CLIENT_TLS_FLAGS = [
  "--cert-file=/tls/tls.crt",
  "--key-file=/tls/tls.key",
  "--trusted-ca-file=/tls/ca.crt",
  "--client-cert-auth",
];

/**
 * The flags for each TLS mode. In the mode `secret`, etcd serves the certificate from the Secret `server` on a second
 * port, and requires client certificates there. In the mode `mutual`, it requires certificates on the usual client port
 * and on the peer port, which has the certificate from the Secret `peer`.
 */
const TLS_FLAGS = {
  none: [],
  auto: ["--auto-tls"],
  secret: CLIENT_TLS_FLAGS,
  mutual: [
    ...CLIENT_TLS_FLAGS,
    ...CLIENT_TLS_FLAGS.map((flag) => flag.replace("--", "--peer-").replace("=/tls/", "=/peer/")),
  ],
};

function etcdFlags({ namespace, replicas, release, tls, tokens, flags }) {
  const scheme = tls === "mutual" ? "https" : "http";
  const secondUrl = ["none", "mutual"].includes(tls) ? "" : `,https://0.0.0.0:${TLS_PORT}`;
  const url = (pod, port) => `${scheme}://${pod}.etcd-headless.${namespace}.svc.cluster.local:${port}`;
  const pods = Array.from({ length: replicas }, (_, ordinal) => `etcd-${ordinal}`);
  return [
    "--name=$(POD)",
    "--data-dir=/data/etcd",
    `--listen-client-urls=${scheme}://0.0.0.0:2379${secondUrl}`,
    `--listen-peer-urls=${scheme}://0.0.0.0:2380`,
    `--listen-metrics-urls=http://0.0.0.0:${METRICS_PORT}`,
    ...TLS_FLAGS[tls],
    ...flags,
    `--advertise-client-urls=${url("$(POD)", 2379)},${scheme}://etcd.${namespace}.svc.cluster.local:2379`,
    `--initial-advertise-peer-urls=${url("$(POD)", 2380)}`,
    `--initial-cluster=${pods.map((pod) => `${pod}=${url(pod, 2380)}`).join(",")}`,
    "--initial-cluster-token=etcd-cluster-k8s",
    `--auth-token=${tokens === "jwt" ? "jwt,priv-key=/jwt/jwt-token.pem,sign-method=RS256,ttl=10m" : tokens}`,
    // These low limits force a new member to start from a snapshot.
    "--snapshot-count=20",
    `--${release === "3.5" ? "experimental-" : ""}snapshot-catchup-entries=10`,
  ];
}

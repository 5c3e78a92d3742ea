import { generateKeyPairSync } from "node:crypto";
import { Client } from "../../../server/client/client.ts";
import { etcdBinaries, etcdWithV2 } from "../../../tools/etcd-binaries.ts";
import { loadProgram } from "../../../tools/kubernetes/cluster.ts";
import { waitUntil } from "../../support/wait-until.ts";

export const ROOT = { name: "root", password: "a secret" };
/** As the Bitnami chart has them. */
export const LOGIN = { userSecretRef: { name: "etcd" }, passwordKey: "etcd-root-password" };

/** A second client port, which needs a certificate. */
export const TLS_PORT = 2389;
const TLS_FLAGS = [
  "--cert-file=/tls/tls.crt",
  "--key-file=/tls/tls.key",
  "--trusted-ca-file=/tls/ca.crt",
  "--client-cert-auth",
];

/**
 * Runs real etcd 3.6 or 3.5 in a StatefulSet with authentication on, and returns the addresses of its pods. 3.6 issues simple
 * tokens, and 3.5 issues JWTs as the Bitnami chart does. With `tlsSecret`, it also serves TLS_PORT with that Secret's certificate.
 */
export async function startSourceEtcd(test, replicas, { release = "3.6", tlsSecret = "" } = {}) {
  const isOld = release === "3.5";
  (isOld ? etcdWithV2 : etcdBinaries)();
  const image = await loadProgram(isOld ? "etcd-3.5" : "etcd");
  const url = (pod, port) => `http://${pod}.etcd-headless.${test.namespace}.svc.cluster.local:${port}`;
  const pods = Array.from({ length: replicas }, (_, ordinal) => `etcd-${ordinal}`);
  const args = [
    "--name=$(POD)",
    "--data-dir=/data/etcd",
    `--listen-client-urls=http://0.0.0.0:2379${tlsSecret && `,https://0.0.0.0:${TLS_PORT}`}`,
    ...(tlsSecret ? TLS_FLAGS : []),
    "--listen-peer-urls=http://0.0.0.0:2380",
    `--advertise-client-urls=${url("$(POD)", 2379)},http://etcd.${test.namespace}.svc.cluster.local:2379`,
    `--initial-advertise-peer-urls=${url("$(POD)", 2380)}`,
    `--initial-cluster=${pods.map((pod) => `${pod}=${url(pod, 2380)}`).join(",")}`,
    ...(isOld ? ["--auth-token=jwt,priv-key=/jwt/key.pem,sign-method=RS256,ttl=10m"] : []),
    // A new member then has to start from a snapshot.
    "--snapshot-count=20",
    `--${isOld ? "experimental-" : ""}snapshot-catchup-entries=10`,
  ];
  const container = {
    name: "etcd",
    image,
    imagePullPolicy: "Never",
    args,
    env: [{ name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } }],
    readinessProbe: { httpGet: { path: "/readyz", port: 2379 }, periodSeconds: 1 },
    volumeMounts: [
      { name: "data", mountPath: "/data" },
      { name: "tls", mountPath: "/tls" },
      { name: "jwt", mountPath: "/jwt" },
    ],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
  };
  const labels = { app: "etcd" };
  const securityContext = {
    runAsNonRoot: true,
    runAsUser: 65532,
    fsGroup: 65532,
    seccompProfile: { type: "RuntimeDefault" },
  };
  const template = {
    metadata: { labels },
    spec: {
      securityContext,
      containers: [container],
      volumes: [
        { name: "data", emptyDir: {} },
        { name: "tls", secret: { secretName: tlsSecret || "none", optional: true } },
        { name: "jwt", secret: { secretName: "jwt" } },
      ],
    },
  };
  const service = (name, spec) => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name },
    spec: {
      selector: labels,
      ports: [
        { name: "plain", port: 2379 },
        { name: "tls", port: TLS_PORT },
      ],
      ...spec,
    },
  });
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const items = [
    {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "jwt" },
      stringData: { "key.pem": privateKey.export({ type: "pkcs1", format: "pem" }) },
    },
    service("etcd-headless", { clusterIP: "None", publishNotReadyAddresses: true }),
    service("etcd", {}),
    {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "etcd", labels: { "kvorum.io/external-etcd": "true" } },
      stringData: { [LOGIN.passwordKey]: ROOT.password },
    },
    {
      apiVersion: "apps/v1",
      kind: "StatefulSet",
      metadata: { name: "etcd" },
      spec: {
        replicas,
        serviceName: "etcd-headless",
        podManagementPolicy: "Parallel",
        selector: { matchLabels: labels },
        template,
      },
    },
  ];
  await test.apply({ apiVersion: "v1", kind: "List", items });
  await test.kubectl(
    "wait",
    "statefulset/etcd",
    `--for=jsonpath={.status.readyReplicas}=${replicas}`,
    "--timeout=110s",
  );
  const addresses = await podAddresses(test, "app=etcd");
  const client = new Client({ endpoints: addresses.map((ip) => `http://${ip}:2379`) });
  try {
    await waitUntil("etcd has a root user", () => client.auth.userAdd(ROOT));
    await client.auth.userGrantRole({ user: "root", role: "root" });
    await client.auth.authEnable({});
  } finally {
    client.close();
  }
  return addresses;
}

export async function podAddresses(test, selector) {
  return (await test.kubectl("get", "pods", "-l", selector, "-o=jsonpath={.items[*].status.podIP}")).trim().split(" ");
}

/** A client that logs in as root, without TLS. */
export function rootClient(...addresses) {
  return new Client({ endpoints: addresses.map((ip) => `http://${ip}:2379`), user: ROOT });
}

import { Client } from "../../../server/client/client.ts";
import { etcdBinaries } from "../../../tools/etcd-binaries.ts";
import { loadProgram } from "../../../tools/kubernetes/cluster.ts";
import { waitUntil } from "../../support/wait-until.ts";

export const ROOT = { name: "root", password: "a secret" };
/** As the Bitnami chart has them. */
export const LOGIN = { userSecretRef: { name: "etcd" }, passwordKey: "etcd-root-password" };

/** Runs real etcd in a StatefulSet with authentication on. Returns the addresses of its pods. */
export async function startSourceEtcd(test, replicas) {
  etcdBinaries();
  const image = await loadProgram("etcd");
  const url = (pod, port) => `http://${pod}.etcd-headless.${test.namespace}.svc.cluster.local:${port}`;
  const pods = Array.from({ length: replicas }, (_, ordinal) => `etcd-${ordinal}`);
  const args = [
    "--name=$(POD)",
    "--data-dir=/data/etcd",
    "--listen-client-urls=http://0.0.0.0:2379",
    "--listen-peer-urls=http://0.0.0.0:2380",
    `--advertise-client-urls=${url("$(POD)", 2379)},http://etcd.${test.namespace}.svc.cluster.local:2379`,
    `--initial-advertise-peer-urls=${url("$(POD)", 2380)}`,
    `--initial-cluster=${pods.map((pod) => `${pod}=${url(pod, 2380)}`).join(",")}`,
    // A new member then has to start from a snapshot.
    "--snapshot-count=20",
    "--snapshot-catchup-entries=10",
  ];
  const container = {
    name: "etcd",
    image,
    imagePullPolicy: "Never",
    args,
    env: [{ name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } }],
    readinessProbe: { httpGet: { path: "/readyz", port: 2379 }, periodSeconds: 1 },
    volumeMounts: [{ name: "data", mountPath: "/data" }],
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
    spec: { securityContext, containers: [container], volumes: [{ name: "data", emptyDir: {} }] },
  };
  const service = (name, spec) => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name },
    spec: { selector: labels, ports: [{ port: 2379 }], ...spec },
  });
  const items = [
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

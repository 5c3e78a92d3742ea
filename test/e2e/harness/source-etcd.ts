import { execFile } from "node:child_process";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { stringify } from "yaml";
import { Client } from "#/server/client/client.ts";
import { etcdBinaries, etcdWithV2 } from "#/tools/programs/etcd-binaries.ts";
import { helmPath, kubeconfigPath, loadProgram } from "#/tools/kubernetes/cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { runCommands } from "./follow-runbook.ts";
import { manualBlock } from "./move-in-manual.ts";
import { ROOT, sourceChart } from "./source-chart.ts";

/**
 * The credentials of the source etcd, as fields of a spec. They refer to the copy of the Helm release's Secret that the
 * manual tells the user to create.
 */
export const SOURCE_CREDENTIALS = { userSecretRef: { name: "etcd-root" }, passwordKey: "etcd-root-password" };

/**
 * Starts the source etcd, which is the existing etcd that a scenario imports or takes over. Installs upstream etcd 3.6
 * or 3.5 as the Helm release `etcd`, enables authentication, and copies the release's Secret as the manual describes.
 * Returns the addresses of the pods. With `tls: "mutual"`, `clientTls` holds the certificate of a client.
 */
export async function startSourceEtcd(test, replicas, options = {}) {
  const { release = "3.6", tls = "none", tokens = "jwt", flags = [], clientTls } = options;
  const isEtcd35 = release === "3.5";
  (isEtcd35 ? etcdWithV2 : etcdBinaries)();
  const image = await loadProgram(isEtcd35 ? "etcd-3.5" : "etcd");
  using chart = mkdtempDisposableSync(join(tmpdir(), "kvorum-source-chart-"));
  mkdirSync(join(chart.path, "templates"));
  writeFileSync(join(chart.path, "Chart.yaml"), "apiVersion: v2\nname: etcd\nversion: 1.0.0\n");
  for (const [index, object] of sourceChart({
    namespace: test.namespace,
    image,
    replicas,
    release,
    tls,
    tokens,
    flags,
  }).entries())
    writeFileSync(join(chart.path, `templates/${index}.yaml`), stringify(object));
  await helm(test, "install", "etcd", chart.path);
  await test.kubectl(
    "wait",
    "statefulset/etcd",
    `--for=jsonpath={.status.readyReplicas}=${replicas}`,
    "--timeout=110s",
  );
  const addresses = await podAddresses(test, "app.kubernetes.io/component=etcd,app.kubernetes.io/name=etcd");
  const client = new Client(connectionTo(addresses, clientTls));
  try {
    await waitUntil("etcd has a root user", () => client.auth.userAdd(ROOT));
    await client.auth.userGrantRole({ user: "root", role: "root" });
    await client.auth.authEnable({});
  } finally {
    client.close();
  }
  await runCommands(test, manualBlock(test, "create secret generic etcd-root"));
  return addresses;
}

/** Uninstalls the release as the manual describes, which also deletes its Secrets. */
export async function uninstallSourceEtcd(test) {
  await helm(test, "uninstall", "etcd");
  const refusal = await test.refusal("get", "secret", "etcd");
  test.check(/not found/.test(refusal ?? ""), "helm uninstall deletes the release's Secret");
}

function helm(test, ...args) {
  return promisify(execFile)(helmPath, [`--kubeconfig=${kubeconfigPath}`, `--namespace=${test.namespace}`, ...args]);
}

export async function podAddresses(test, selector) {
  return (await test.kubectl("get", "pods", "-l", selector, "-o=jsonpath={.items[*].status.podIP}")).trim().split(" ");
}

/** Returns a client that logs in as root, without TLS. */
export function rootClient(...addresses) {
  return new Client({ ...connectionTo(addresses), user: ROOT });
}

/** Returns the options of a client for these addresses, with TLS if `tls` is given. */
export function connectionTo(addresses, tls?) {
  return { endpoints: addresses.map((ip) => `${tls ? "https" : "http"}://${ip}:2379`), ...(tls && { tls }) };
}

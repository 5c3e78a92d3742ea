import { generateKeyPairSync, randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { TestCA } from "#/test/support/tls/certificates.ts";
import type { ClientTls } from "#/test/support/clients/etcd-client.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { ControlPlaneProgram } from "./control-plane-program.ts";
import { KubeApi } from "./kube-api.ts";

const START_TIMEOUT_MS = 120_000;

/**
 * The flag that kubeadm passes to etcd. Without it, a watch on a quiet resource resumes at its last event when its
 * member is killed. If that revision has been compacted, the API server must refill its cache.
 */
export const STORE_FLAGS = ["--watch-progress-notify-interval=5s"];

/** The API server's users, with the groups that grant their permissions. */
const USERS = {
  admin: "system:masters",
  "system:kube-controller-manager": "",
  "system:kube-scheduler": "",
} as const;
type User = keyof typeof USERS;

/** The store's URLs and client certificate, and other settings of the control plane. */
export interface ControlPlaneOptions {
  /** The folder for certificates, keys and logs. */
  readonly folder: string;
  readonly storeUrls: readonly string[];
  readonly storeTls: ClientTls;
  readonly compactionMs: number;
  /** Whether the controller manager and the scheduler each hold a Lease, and exit if they cannot renew it. */
  readonly isLeaderElected?: boolean;
  /** Further flags that `startControlPlane` passes to its programs. */
  readonly flags?: { readonly apiServer?: readonly string[]; readonly controllerManager?: readonly string[] };
}

/** kube-apiserver, kube-controller-manager and kube-scheduler on loopback, backed by a store that accepts only TLS. */
export interface ControlPlane {
  readonly api: KubeApi;
  readonly apiServer: ControlPlaneProgram;
  readonly controllerManager: ControlPlaneProgram;
  readonly scheduler: ControlPlaneProgram;
}

/** Creates one certificate that the members and their clients share. */
export async function makeStoreCertificate(
  folder: string,
  addresses: readonly string[] = ["127.0.0.1"],
): Promise<ClientTls> {
  const ca = await TestCA.make(folder, "store");
  const files = await ca.issue("member", [...addresses, "localhost"]);
  return { caFile: ca.caFile, ...files };
}

/** Starts kube-apiserver and resolves once it is ready. */
export async function startApiServer(options: ControlPlaneOptions, flags: readonly string[] = []) {
  const { folder } = options;
  const [port = 0] = await freePorts(1);
  const url = `https://127.0.0.1:${String(port)}`;
  const ca = await TestCA.make(folder, "kubernetes");
  const { certFile, keyFile } = await ca.issue("apiserver", ["127.0.0.1", "localhost"], "kube-apiserver");
  const servingFlags = [
    `--tls-cert-file=${certFile}`,
    `--tls-private-key-file=${keyFile}`,
    `--secure-port=${String(port)}`,
  ];
  const tokens = writeTokens(folder);
  const accountKey = writeAccountKey(folder);
  const apiServer = new ControlPlaneProgram(folder, "kube-apiserver", [
    ...servingFlags,
    ...apiServerFlags(options, accountKey),
    ...flags,
  ]);
  const api = new KubeApi({ url, caFile: ca.caFile, token: tokens.admin });
  await waitUntilReady(api, apiServer);
  const kubeconfig = (user: User): string =>
    writeKubeconfig(folder, { url, caFile: ca.caFile, user, token: tokens[user] });
  return { api, apiServer, kubeconfig, accountKey, caFile: ca.caFile };
}

/** Starts all three programs and resolves once the API server is ready. */
export async function startControlPlane(options: ControlPlaneOptions): Promise<ControlPlane> {
  const { folder, isLeaderElected = false, flags = {} } = options;
  const { api, apiServer, kubeconfig, accountKey, caFile } = await startApiServer(options, flags.apiServer);
  const controllerManager = new ControlPlaneProgram(folder, "kube-controller-manager", [
    `--kubeconfig=${kubeconfig("system:kube-controller-manager")}`,
    "--use-service-account-credentials",
    `--service-account-private-key-file=${accountKey}`,
    `--root-ca-file=${caFile}`,
    `--leader-elect=${String(isLeaderElected)}`,
    "--secure-port=0",
    // With the default of 20 requests per second, this rate limit would determine how long a scaling round takes.
    "--kube-api-qps=200",
    "--kube-api-burst=400",
    ...(flags.controllerManager ?? []),
  ]);
  const scheduler = new ControlPlaneProgram(folder, "kube-scheduler", [
    `--kubeconfig=${kubeconfig("system:kube-scheduler")}`,
    `--leader-elect=${String(isLeaderElected)}`,
    "--secure-port=0",
    "--kube-api-qps=200",
    "--kube-api-burst=400",
  ]);
  return { api, apiServer, controllerManager, scheduler };
}

/** Replaces the API server's process, and resolves once the new one is ready. */
export async function restartApiServer({ api, apiServer }: ControlPlane): Promise<void> {
  await apiServer.stop();
  apiServer.start();
  await waitUntilReady(api, apiServer);
}

async function waitUntilReady(api: KubeApi, apiServer: ControlPlaneProgram): Promise<void> {
  const result = await waitUntil(
    "the API server is ready",
    async () => (apiServer.isRunning ? await api.text("GET", "/readyz") : "ended"),
    { timeoutMs: START_TIMEOUT_MS, everyMs: 250 },
  );
  if (result === "ended") throw new Error(`the API server exited:\n${apiServer.lastLog(20)}`);
}

function apiServerFlags(
  { folder, storeUrls, storeTls, compactionMs }: ControlPlaneOptions,
  accountKey: string,
): readonly string[] {
  return [
    `--etcd-servers=${storeUrls.join(",")}`,
    `--etcd-cafile=${storeTls.caFile}`,
    `--etcd-certfile=${storeTls.certFile}`,
    `--etcd-keyfile=${storeTls.keyFile}`,
    `--etcd-compaction-interval=${String(compactionMs)}ms`,
    // The TTL is short, so that the store's leases expire during the run and their events are deleted.
    "--event-ttl=60s",
    // A fallback from RangeStream is logged at this level only.
    "--vmodule=watcher=4,store=4",
    "--bind-address=127.0.0.1",
    // This address is from the documentation range. It is written into an Endpoints object, which rejects loopback
    // addresses.
    "--advertise-address=192.0.2.1",
    `--token-auth-file=${join(folder, "tokens.csv")}`,
    "--authorization-mode=Node,RBAC",
    "--service-cluster-ip-range=10.96.0.0/16",
    "--service-account-issuer=https://kubernetes.default.svc",
    `--service-account-key-file=${accountKey}`,
    `--service-account-signing-key-file=${accountKey}`,
  ];
}

function writeTokens(folder: string): Readonly<Record<User, string>> {
  const entries = Object.keys(USERS).map((user) => [user, randomBytes(16).toString("hex")] as const);
  const lines = entries.map(([user, token]) => [token, user, user, USERS[user as User]].filter(Boolean).join(","));
  writeFileSync(join(folder, "tokens.csv"), `${lines.join("\n")}\n`, { mode: 0o600 });
  return Object.fromEntries(entries) as Record<User, string>;
}

function writeAccountKey(folder: string): string {
  const { privateKey } = generateKeyPairSync("rsa", {
    modulusLength: 2048,
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
    publicKeyEncoding: { type: "spki", format: "pem" },
  });
  const file = join(folder, "service-account.key");
  writeFileSync(file, privateKey, { mode: 0o600 });
  return file;
}

function writeKubeconfig(
  folder: string,
  {
    url,
    caFile,
    user,
    token,
  }: { readonly url: string; readonly caFile: string; readonly user: User; readonly token: string },
): string {
  const file = join(folder, `${user.replaceAll(":", "-")}.kubeconfig`);
  const config = {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: "here", cluster: { server: url, "certificate-authority": caFile } }],
    users: [{ name: user, user: { token } }],
    contexts: [{ name: "here", context: { cluster: "here", user } }],
    "current-context": "here",
  };
  writeFileSync(file, JSON.stringify(config), { mode: 0o600 });
  return file;
}

import { spawnSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KUBERNETES_MINOR, kubernetesBinaryForVersion } from "#/tools/kubernetes/binaries.ts";
import { freePorts } from "../network/free-ports.ts";
import { waitUntil } from "../time/wait-until.ts";
import { must } from "#/server/lib/base/assert.ts";
import { ClusterMember, freeAddresses } from "../members/cluster.ts";
import { serverBinary } from "../members/server-binary.ts";
import { LoggedProcess } from "../processes/logged-process.ts";

const TOKEN = "the-only-user-of-this-server";
const START_TIMEOUT_MS = 180_000;

/** The result of a kubectl command. */
export interface KubectlResult {
  /** Whether the command succeeded, with exit code 0. */
  readonly isDone: boolean;
  /** Standard output, followed by standard error. */
  readonly text: string;
}

/**
 * A real kube-apiserver backed by a real etcd, without controllers or nodes. It validates and converts objects as any
 * Kubernetes cluster does, but runs no workloads. It has a single user with full permissions. All data is deleted when
 * it stops.
 */
export class BareApiServer {
  readonly #folder: string;
  readonly #processes: readonly LoggedProcess[];
  readonly #kubectl: string;

  private constructor(folder: string, processes: readonly LoggedProcess[], kubectl: string) {
    this.#folder = folder;
    this.#processes = processes;
    this.#kubectl = kubectl;
  }

  /** With `external`, the API server uses those members and that prefix instead of an etcd of its own. */
  static async start(
    minor = KUBERNETES_MINOR,
    external?: { readonly endpoints: readonly string[]; readonly prefix: string },
  ): Promise<BareApiServer> {
    const apiServer = kubernetesBinaryForVersion(minor, "kube-apiserver");
    const kubectl = kubernetesBinaryForVersion(minor, "kubectl");
    const folder = mkdtempSync(join(tmpdir(), "kvorum-api-server-"));
    const [port = 0] = await freePorts(1);
    const etcd = external ? undefined : await ownEtcd(folder);
    const store = external?.endpoints.join(",") ?? must(etcd).clientUrl;
    const prefixFlags = external ? [`--etcd-prefix=${external.prefix}`] : [];
    const command = [apiServer, ...apiServerFlags(folder, store, port), ...prefixFlags];
    const api = new LoggedProcess({ name: "kube-apiserver", command, logPath: join(folder, "kube-apiserver.log") });
    const processes = etcd ? [etcd, api] : [api];
    for (const program of processes) program.start();
    writeFileSync(join(folder, "kubeconfig"), kubeconfig(port), { mode: 0o600 });
    const server = new BareApiServer(folder, processes, kubectl);
    try {
      await waitUntil(
        "the API server is ready",
        () => {
          const dead = processes.find(({ isRunning }) => !isRunning);
          if (dead) throw new Error(`${dead.name} has exited`);
          return server.kubectl(["get", "--raw", "/readyz"]).isDone || undefined;
        },
        { timeoutMs: START_TIMEOUT_MS, everyMs: 250 },
      );
    } catch (error) {
      const log = api.lastLog(20);
      await server.stop();
      throw new Error(`the API server did not start; the end of its log:\n${log}`, { cause: error });
    }
    return server;
  }

  /** The path of the admin user's kubeconfig. */
  get kubeconfig(): string {
    return join(this.#folder, "kubeconfig");
  }

  /** Runs kubectl as the admin user. */
  kubectl(args: readonly string[], input?: string): KubectlResult {
    const { status, stdout, stderr } = spawnSync(
      this.#kubectl,
      ["--kubeconfig", this.kubeconfig, "--cache-dir", join(this.#folder, "cache"), ...args],
      { encoding: "utf8", input: input ?? "" },
    );
    return { isDone: status === 0, text: `${stdout}${stderr}`.trim() };
  }

  async stop(): Promise<void> {
    for (const program of this.#processes.toReversed()) await program.kill();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

async function ownEtcd(folder: string): Promise<ClusterMember> {
  const [addresses, server] = [await freeAddresses("default"), serverBinary("etcd").command];
  return ClusterMember.withEtcdFlags({ ...addresses, folder, server, flags: ["--unsafe-no-fsync"] });
}

function apiServerFlags(folder: string, store: string, port: number): readonly string[] {
  const { privateKey } = generateKeyPairSync("rsa", {
    modulusLength: 2048,
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
    publicKeyEncoding: { type: "spki", format: "pem" },
  });
  writeFileSync(join(folder, "service-account.key"), privateKey, { mode: 0o600 });
  writeFileSync(join(folder, "tokens.csv"), `${TOKEN},admin,admin,system:masters\n`, { mode: 0o600 });
  return [
    `--etcd-servers=${store}`,
    "--bind-address=127.0.0.1",
    "--advertise-address=127.0.0.1",
    `--secure-port=${String(port)}`,
    `--cert-dir=${folder}`,
    `--token-auth-file=${join(folder, "tokens.csv")}`,
    "--authorization-mode=RBAC",
    "--service-cluster-ip-range=10.96.0.0/16",
    "--service-account-issuer=https://kubernetes.default.svc",
    `--service-account-key-file=${join(folder, "service-account.key")}`,
    `--service-account-signing-key-file=${join(folder, "service-account.key")}`,
    "--disable-admission-plugins=ServiceAccount",
    "--endpoint-reconciler-type=none",
  ];
}

function kubeconfig(port: number): string {
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [
      { name: "bare", cluster: { server: `https://127.0.0.1:${String(port)}`, "insecure-skip-tls-verify": true } },
    ],
    users: [{ name: "admin", user: { token: TOKEN } }],
    contexts: [{ name: "bare", context: { cluster: "bare", user: "admin", namespace: "default" } }],
    "current-context": "bare",
  });
}

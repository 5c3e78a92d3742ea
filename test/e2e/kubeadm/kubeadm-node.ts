import { execFile } from "node:child_process";
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { stringify } from "yaml";
import { kubeadmBinary, kubernetesBinary } from "#/tools/kubernetes/binaries.ts";
import { addImage, bootKubeadmHost, inMachine, rootCommandImage, type Worker } from "#/tools/kubernetes/cluster.ts";
import { releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { ClientTls } from "#/test/support/clients/etcd-client.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const TIMEOUT_MS = 900_000;
const COMPONENTS = ["kube-apiserver", "kube-controller-manager", "kube-scheduler"];
const PKI = "/etc/kubernetes/pki/etcd";
const run = promisify(execFile);

export const MANIFEST = "/etc/kubernetes/manifests/etcd.yaml";
/** A kubelet restarts etcd only after its calls to the node's API server have timed out. */
export const RESTART = { timeoutMs: 300_000, everyMs: 1000 };
export const API_VERSION = "kubeadm.k8s.io/v1beta4";
/** The hosts lack kernel modules and tools that a control plane does not need, and may have cgroup v1. */
export const PREFLIGHT =
  "--ignore-preflight-errors=SystemVerification,FileContent--proc-sys-net-ipv6-conf-default-forwarding,Swap,NumCPU,Service-Kubelet";

/** The images of a cluster. Its control plane has the same programs under two versions, so that it can be upgraded. */
export interface ClusterImages {
  readonly oldVersion: string;
  readonly version: string;
  /** The images that kubeadm expects on a node, but that the test does not need. */
  readonly standIns: readonly string[];
  /** The archives of etcd's image and of Kvorum's. */
  readonly archives: readonly string[];
}

/** Asks kubeadm for its version and for the images that it expects. */
export async function clusterImages(archives: readonly string[]): Promise<ClusterImages> {
  const version = (await run(kubeadmBinary(), ["version", "--output=short"])).stdout.trim();
  const list = ["config", "images", "list", "--image-repository=localhost", `--kubernetes-version=${version}`];
  const standIns = (await run(kubeadmBinary(), list)).stdout.match(/\S+\/(pause|coredns):\S+/g);
  return { oldVersion: version.replace(/\d+$/, "0"), version, standIns, archives };
}

/** A host on which the real kubeadm sets up a control plane. */
export class KubeadmNode {
  readonly worker: Worker;
  readonly #bin: string;
  #loopback = "127.0.0.1";

  private constructor(worker: Worker, bin: string) {
    [this.worker, this.#bin] = [worker, bin];
  }

  /** Boots a host with the images, and with `swap-etcd.sh` in its working directory. */
  static async boot(worker: Worker, { oldVersion, version, standIns, archives }: ClusterImages): Promise<KubeadmNode> {
    const node = new KubeadmNode(worker, await bootKubeadmHost(worker, standIns));
    for (const name of COMPONENTS) {
      const image = `localhost/${name}:${version}`;
      await addImage(
        worker,
        rootCommandImage(kubernetesBinary(name), name, image),
        image,
        `localhost/${name}:${oldVersion}`,
      );
    }
    for (const archive of archives) await addImage(worker, archive);
    copyFileSync(join(repositoryRoot, "tools/kubeadm/swap-etcd.sh"), join(worker.folder, "swap-etcd.sh"));
    return node;
  }

  /** Runs shell commands as root on the node, and returns what they print. */
  async run(commands: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    const { folder } = this.worker;
    const PATH = [this.#bin, releasedEtcdBinaries(), process.env["PATH"]].join(":");
    const etcdctl = {
      ETCDCTL_CACERT: `${PKI}/ca.crt`,
      ETCDCTL_CERT: `${PKI}/healthcheck-client.crt`,
      ETCDCTL_KEY: `${PKI}/healthcheck-client.key`,
    };
    const env = { HOME: folder, PATH, ETCDCTL_ENDPOINTS: `https://${this.#loopback}:2379`, ...etcdctl, ...variables };
    const [program, ...args] = inMachine(this.worker, ["sh", "-euc", `exec 2>&1; cd ${folder}\n${commands}`]);
    try {
      return (await run(program, args, { env, timeout: TIMEOUT_MS })).stdout.trim();
    } catch (error) {
      throw new Error(`${this.worker.name}: ${commands.trim()}\n${error.stdout}`, { cause: error });
    }
  }

  /** Runs commands that must fail, and returns what they print. */
  refused(commands: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    return this.run(commands, variables).then(
      (output) => Promise.reject(new Error(`${commands} has succeeded: ${output}`)),
      (error) => error.message,
    );
  }

  kubectl(args: string): Promise<string> {
    return this.run(`kubectl --kubeconfig /etc/kubernetes/admin.conf --namespace kube-system ${args}`);
  }

  /** Writes a configuration file of kubeadm, and returns the flag that names it. */
  configFlag(...documents: readonly object[]): string {
    const path = join(this.worker.folder, "kubeadm.yaml");
    writeFileSync(path, documents.map((document) => stringify(document)).join("---\n"));
    return `--config ${path}`;
  }

  /** Creates a cluster on this node. `etcd` has the fields of `etcd.local`. */
  async init({ oldVersion }: ClusterImages, etcd: object, address = this.worker.address): Promise<void> {
    const isIpv6 = address.includes(":");
    if (isIpv6) this.#loopback = "[::1]";
    const config = this.configFlag(
      {
        apiVersion: API_VERSION,
        kind: "InitConfiguration",
        localAPIEndpoint: { advertiseAddress: address },
        nodeRegistration: { kubeletExtraArgs: isIpv6 ? [{ name: "node-ip", value: address }] : [] },
      },
      {
        apiVersion: API_VERSION,
        kind: "ClusterConfiguration",
        kubernetesVersion: oldVersion,
        imageRepository: "localhost",
        controlPlaneEndpoint: isIpv6 ? `[${address}]:6443` : `${address}:6443`,
        networking: { serviceSubnet: isIpv6 ? "fd00:250:128::/112" : "10.250.128.0/20" },
        etcd: { local: etcd },
        proxy: { disabled: true },
        // The default would be created on the real machine.
        controllerManager: { extraArgs: [{ name: "flex-volume-plugin-dir", value: "/var/lib/kubelet/flex" }] },
      },
      {
        apiVersion: "kubelet.config.k8s.io/v1beta1",
        kind: "KubeletConfiguration",
        cgroupDriver: "cgroupfs",
        failCgroupV1: false,
        failSwapOn: false,
        volumePluginDir: "/var/lib/kubelet/flex",
        evictionHard: { "memory.available": "100Mi", "nodefs.available": "1%", "imagefs.available": "1%" },
        imageGCHighThresholdPercent: 100,
      },
    );
    await this.run(`kubeadm init ${config} ${PREFLIGHT}`);
    await this.waitForControllers();
    // An upgrade requires the Deployment, but nothing here needs DNS.
    await this.kubectl("scale deployment coredns --replicas=0");
  }

  /** Waits until the controllers work. They exit when an outage of the store costs them their leadership. */
  async waitForControllers(): Promise<void> {
    const name = `probe-${Date.now()}`;
    const options = { timeoutMs: 360_000, everyMs: 1000 };
    await waitUntil("the API server takes a write", () => this.kubectl(`create namespace ${name}`), options);
    // A node counts as ready for 50 s after its kubelet has lost its API server.
    const sinceMs = Date.now();
    await waitUntil("every kubelet has renewed its lease", () => this.#haveLeasesSince(sinceMs), options);
    await waitUntil("the nodes are ready", () => this.kubectl("wait --for=condition=Ready nodes --all"), options);
    await waitUntil("the controllers run", () => this.kubectl(`get serviceaccount default -n ${name}`), options);
    await waitUntil(
      "the pods are ready",
      () => this.kubectl("wait --for=condition=Ready pods -l tier=control-plane"),
      options,
    );
  }

  async #haveLeasesSince(sinceMs: number): Promise<true | undefined> {
    const times = await this.kubectl("get leases -n kube-node-lease -o jsonpath='{.items[*].spec.renewTime}'");
    return times.split(" ").every((time) => Date.parse(time) > sinceMs) || undefined;
  }

  /** Joins another node's control plane, with the command that kubeadm prints. */
  async join(first: KubeadmNode): Promise<void> {
    const key = (await first.run("kubeadm init phase upload-certs --upload-certs")).split("\n").at(-1);
    const command = (await first.run(`kubeadm token create --print-join-command --certificate-key ${key}`))
      .split("\n")
      .at(-1);
    await this.run(`${command} ${PREFLIGHT}`);
  }

  get clientUrl(): string {
    return `https://${this.worker.address}:2379`;
  }

  /** The node's client certificate, as the real machine sees it. */
  get tls(): ClientTls {
    const folder = join(this.worker.folder, "root", PKI);
    const [caFile, certFile, keyFile] = ["ca.crt", "healthcheck-client.crt", "healthcheck-client.key"].map((name) =>
      join(folder, name),
    );
    return { caFile, certFile, keyFile };
  }

  manifest(): Promise<string> {
    return this.run(`cat ${MANIFEST}`);
  }

  /** Returns "Kvorum" or "etcd", and the cluster's minor version. */
  async server(): Promise<string> {
    const curl =
      'curl -gsf --cacert "$ETCDCTL_CACERT" --cert "$ETCDCTL_CERT" --key "$ETCDCTL_KEY" "$ETCDCTL_ENDPOINTS"';
    const isKvorum = (await this.run(`${curl}/metrics`)).includes("kvorum_build_info");
    return `${isKvorum ? "Kvorum" : "etcd"} ${JSON.parse(await this.run(`${curl}/version`)).etcdcluster.slice(0, 3)}`;
  }

  /** Returns the serial number of the certificate on the client port. */
  servedSerial(): Promise<string> {
    return this.run("openssl s_client -connect 127.0.0.1:2379 </dev/null 2>/dev/null | openssl x509 -noout -serial");
  }

  logs(): Promise<string> {
    return this.run("tail -n 8 log/kubelet.log /var/log/pods/*etcd*/*/*.log | cut -c 1-400");
  }
}

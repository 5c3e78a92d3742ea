import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { stringify } from "yaml";
import { kubeadmBinary } from "../../../tools/kubernetes/binaries.ts";
import {
  deleteWorker,
  inMachine,
  kubeconfigPath,
  kubectl,
  kubectlPath,
  loadRootCommand,
  startWorkers,
  WORKERS,
} from "../../../tools/kubernetes/cluster.ts";
import { releasedEtcdBinaries } from "../../../tools/programs/etcd-binaries.ts";
import { waitUntil } from "../../support/time/wait-until.ts";

const TIMEOUT_MS = 180_000;
const WORKER = WORKERS[0];
const CONFIG_FILE = join(WORKER.folder, "kubeadm.yaml");
const POD = `etcd-${WORKER.name}`;
const PKI = "/etc/kubernetes/pki/etcd";
const ETCDCTL = `etcdctl --endpoints=https://127.0.0.1:2379 --cacert=${PKI}/ca.crt --cert=${PKI}/healthcheck-client.crt --key=${PKI}/healthcheck-client.key`;

/**
 * A worker of the throwaway Kubernetes on which kubeadm has set up etcd. That etcd is not the store of the API server,
 * which only shows the mirror pod and runs the check.
 */
export class KubeadmNode {
  readonly name = WORKER.name;
  readonly etcdImage: string;
  readonly #imageTag: string;

  private constructor(imageTag: string) {
    this.#imageTag = imageTag;
    this.etcdImage = `localhost/etcd:${imageTag}`;
  }

  /** Boots the worker, and lets kubeadm write the certificates and the manifest for this etcd. */
  static async start(etcdBinary: string, version: string): Promise<KubeadmNode> {
    const node = new KubeadmNode(`${version.slice(1)}-0`);
    await deleteWorker(WORKER);
    await startWorkers([WORKER], { hasStaticPods: true });
    await loadRootCommand(etcdBinary, "etcd", node.etcdImage);
    for (const name of ["ca", "server", "peer", "healthcheck-client"])
      await node.kubeadm(`init phase certs etcd-${name}`);
    await node.kubeadm("init phase etcd local");
    return node;
  }

  /** Runs shell commands as root on the node, and returns what they print. */
  async run(commands: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    const folders = [dirname(kubeadmBinary()), dirname(kubectlPath), releasedEtcdBinaries(), process.env["PATH"]];
    const env = { HOME: WORKER.folder, PATH: folders.join(":"), KUBECONFIG: kubeconfigPath, ...variables };
    const [program, ...args] = inMachine(WORKER, ["sh", "-euc", commands]);
    return (await promisify(execFile)(program, args, { env, timeout: TIMEOUT_MS })).stdout.trim();
  }

  /** Runs kubeadm with this node's configuration. */
  async kubeadm(args: string, patches?: { readonly directory: string }): Promise<string> {
    const apiVersion = "kubeadm.k8s.io/v1beta4";
    const documents = [
      {
        apiVersion,
        kind: "InitConfiguration",
        localAPIEndpoint: { advertiseAddress: WORKER.address },
        nodeRegistration: { name: WORKER.name, criSocket: `unix://${WORKER.folder}/containerd/containerd.sock` },
        patches,
      },
      {
        apiVersion,
        kind: "ClusterConfiguration",
        // Without a version, kubeadm would ask the internet for the latest.
        kubernetesVersion: await this.run("kubeadm version -o short"),
        etcd: { local: { imageRepository: "localhost", imageTag: this.#imageTag } },
      },
    ];
    writeFileSync(CONFIG_FILE, documents.map((document) => stringify(document)).join("---\n"));
    return this.run(`kubeadm ${args} --config ${CONFIG_FILE}`);
  }

  etcdctl(args: string): Promise<string> {
    return this.run(`${ETCDCTL} ${args}`);
  }

  etcdctlInPod(args: string): Promise<string> {
    return this.run(`kubectl exec -n kube-system ${POD} -- ${ETCDCTL} ${args}`);
  }

  /** Waits until the kubelet reports the pod as ready with this image, and throws if its container has restarted. */
  async waitUntilReady(image: string, otherThanUid?: string): Promise<string> {
    const { metadata, status } = await waitUntil(
      `${POD} is ready with ${image}`,
      async () => {
        const pod = JSON.parse(await kubectl("get", "pod", POD, "--namespace=kube-system", "--output=json"));
        const isCurrent = pod.spec.containers[0].image === image && pod.metadata.uid !== otherThanUid;
        return isCurrent && pod.status.containerStatuses[0].ready ? pod : undefined;
      },
      { timeoutMs: TIMEOUT_MS, everyMs: 500 },
    );
    const statuses = [...status.containerStatuses, ...(status.initContainerStatuses ?? [])];
    if (statuses.some(({ restartCount }) => restartCount > 0)) throw new Error(`a container of ${POD} has restarted`);
    return metadata.uid;
  }

  /** Makes the kubelet create etcd's pod again, as it does after a reboot. */
  async recreatePod(): Promise<void> {
    const uid = await this.waitUntilReady(this.etcdImage);
    await this.run(`cd /etc/kubernetes
      kubectl annotate --local -f manifests/etcd.yaml recreated=true -o yaml > .new.yaml
      mv .new.yaml manifests/etcd.yaml`);
    await this.waitUntilReady(this.etcdImage, uid);
  }

  /** Returns the serial number of the certificate on the client port, once it has changed or the time is up. */
  waitForCertificateOtherThan(serial: string): Promise<string> {
    const command = "openssl s_client -connect 127.0.0.1:2379 </dev/null 2>/dev/null | openssl x509 -noout -serial";
    const changedSerial = async () => [await this.run(command)].find((served) => served !== serial);
    return waitUntil("another certificate is served", changedSerial, { everyMs: 500 }).catch(() => serial);
  }

  podLogs(): Promise<string> {
    return this.run(`tail -n 20 ${WORKER.folder}/log/pods/*etcd*/*/*.log || true`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return deleteWorker(WORKER);
  }
}

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { kubernetesPath } from "./binaries.ts";
import { clientKubeconfigPath } from "./certificates.ts";
import { addresses, containerdSocket, logFolder, nodeName, pkiFolder, stateFolder } from "./layout.ts";
import type { Program } from "./program.ts";
import { PAUSE_IMAGE } from "./program-image.ts";

const statePath = (...segments: readonly string[]): string => join(stateFolder, ...segments);
const pki = (file: string): string => join(pkiFolder, file);

export const containerd: Program = {
  name: "containerd",
  command: ["containerd", "--config", statePath("containerd", "config.toml")],
};

export const kubelet: Program = {
  name: "kubelet",
  command: [
    kubernetesPath("kubelet"),
    `--config=${statePath("kubelet.yaml")}`,
    `--kubeconfig=${clientKubeconfigPath("node")}`,
    `--node-ip=${addresses.node}`,
    `--hostname-override=${nodeName}`,
    `--root-dir=${statePath("kubelet")}`,
    `--cert-dir=${statePath("kubelet", "pki")}`,
  ],
};

export const kubeProxy: Program = {
  name: "kube-proxy",
  command: [
    kubernetesPath("kube-proxy"),
    `--kubeconfig=${clientKubeconfigPath("proxy")}`,
    `--cluster-cidr=${addresses.pods}`,
    `--hostname-override=${nodeName}`,
    "--proxy-mode=iptables",
    // Leave the conntrack limit unchanged, because it applies to the whole host.
    "--conntrack-max-per-core=0",
  ],
};

/** Writes the configuration files of containerd, the pod network and kubelet. */
export function configureNode(): void {
  for (const folder of ["containerd", "cni", "kubelet"]) mkdirSync(statePath(folder), { recursive: true });
  writeFileSync(statePath("containerd", "config.toml"), containerdConfig());
  writeFileSync(statePath("cni", "10-pods.conflist"), JSON.stringify(podNetwork, undefined, 2));
  writeFileSync(statePath("kubelet.yaml"), JSON.stringify(kubeletConfig(), undefined, 2));
  // The host's resolv.conf may list a loopback address, which would mean something else inside a pod.
  writeFileSync(statePath("resolv.conf"), "nameserver 127.0.0.1\n");
}

function containerdConfig(): string {
  return `version = 2
root = "${statePath("containerd", "root")}"
state = "${statePath("containerd", "state")}"
[grpc]
  address = "${containerdSocket}"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "${PAUSE_IMAGE}"
  # In a sandbox, root may not be allowed to lower the OOM score, and then no pod would start.
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "${statePath("cni")}"
`;
}

const podNetwork = {
  cniVersion: "1.0.0",
  name: "pods",
  plugins: [
    {
      // Each pod gets a veth pair and there is no bridge. All traffic is routed, so Services work without br_netfilter
      // on the host.
      type: "ptp",
      ipMasq: true,
      ipam: { type: "host-local", ranges: [[{ subnet: addresses.pods }]], routes: [{ dst: "0.0.0.0/0" }] },
    },
    { type: "portmap", capabilities: { portMappings: true } },
  ],
};

function kubeletConfig(): object {
  return {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    authentication: {
      anonymous: { enabled: false },
      webhook: { enabled: true },
      x509: { clientCAFile: pki("ca.crt") },
    },
    authorization: { mode: "Webhook" },
    tlsCertFile: pki("node.crt"),
    tlsPrivateKeyFile: pki("node.key"),
    cgroupDriver: "cgroupfs",
    containerRuntimeEndpoint: `unix://${containerdSocket}`,
    clusterDNS: [addresses.dnsService],
    clusterDomain: "cluster.local",
    // Many sandboxes have only cgroup v1.
    failCgroupV1: false,
    failSwapOn: false,
    resolvConf: statePath("resolv.conf"),
    podLogsDir: join(logFolder, "pods"),
    volumePluginDir: statePath("kubelet", "plugins-of-volumes"),
    // Low thresholds, so that a developer's nearly full disk or memory does not cause evictions.
    evictionHard: { "memory.available": "100Mi", "nodefs.available": "1%", "imagefs.available": "1%" },
    imageGCHighThresholdPercent: 100,
  };
}

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { kubernetesPath } from "./binaries.ts";
import { clientKubeconfigPath, makeNodeCertificate } from "./certificates.ts";
import { addresses, containerdSocket, pkiFolder, type NodeLayout } from "./layout.ts";
import type { Program } from "./program.ts";
import { PAUSE_IMAGE } from "./program-image.ts";

const pki = (file: string): string => join(pkiFolder, file);

export function containerd(node: NodeLayout): Program {
  return {
    name: "containerd",
    command: ["containerd", "--config", join(node.folder, "containerd", "config.toml")],
  };
}

export function kubelet(node: NodeLayout, ...flags: readonly string[]): Program {
  return {
    name: "kubelet",
    command: [
      kubernetesPath("kubelet"),
      `--config=${join(node.folder, "kubelet.yaml")}`,
      `--kubeconfig=${clientKubeconfigPath(node.name)}`,
      `--node-ip=${node.address}`,
      `--hostname-override=${node.name}`,
      `--root-dir=${join(node.folder, "kubelet")}`,
      `--cert-dir=${join(node.folder, "kubelet", "pki")}`,
      ...flags,
    ],
  };
}

export function kubeProxy(node: NodeLayout): Program {
  return {
    name: "kube-proxy",
    command: [
      kubernetesPath("kube-proxy"),
      `--kubeconfig=${clientKubeconfigPath("proxy")}`,
      `--cluster-cidr=${addresses.pods}`,
      `--hostname-override=${node.name}`,
      "--proxy-mode=iptables",
      // Leave the conntrack limit unchanged, because it applies to the whole host.
      "--conntrack-max-per-core=0",
    ],
  };
}

/** Writes the node's certificate, and the configuration files of containerd, the pod network and kubelet. */
export function configureNode(node: NodeLayout): void {
  makeNodeCertificate(node);
  configureRuntime(node);
  mkdirSync(join(node.folder, "kubelet"), { recursive: true });
  writeFileSync(join(node.folder, "kubelet.yaml"), JSON.stringify(kubeletConfig(node), undefined, 2));
}

/** Writes the configuration files of containerd and the pod network. */
export function configureRuntime(node: NodeLayout): void {
  for (const folder of ["containerd", "cni"]) mkdirSync(join(node.folder, folder), { recursive: true });
  writeFileSync(join(node.folder, "containerd", "config.toml"), containerdConfig(node));
  writeFileSync(join(node.folder, "cni", "10-pods.conflist"), JSON.stringify(podNetwork(node), undefined, 2));
  // The host's resolv.conf may list a loopback address, which would mean something else inside a pod.
  writeFileSync(join(node.folder, "resolv.conf"), "nameserver 127.0.0.1\n");
}

function containerdConfig(node: NodeLayout): string {
  return `version = 2
root = "${join(node.folder, "containerd", "root")}"
state = "${join(node.folder, "containerd", "state")}"
[grpc]
  address = "${containerdSocket(node)}"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "${PAUSE_IMAGE}"
  # In a sandbox, root may not be allowed to lower the OOM score, and then no pod would start.
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "${join(node.folder, "cni")}"
`;
}

function podNetwork(node: NodeLayout): object {
  return {
    // The plugins of Ubuntu 22.04 reject a later version.
    cniVersion: "0.4.0",
    name: "pods",
    plugins: [
      {
        // Each pod gets a veth pair and there is no bridge. All traffic is routed, so Services work without br_netfilter
        // on the host.
        type: "ptp",
        ipam: {
          type: "host-local",
          ranges: [[{ subnet: node.pods }]],
          routes: [{ dst: "0.0.0.0/0" }],
          dataDir: join(node.folder, "ipam"),
        },
      },
      { type: "portmap", capabilities: { portMappings: true } },
    ],
  };
}

function kubeletConfig(node: NodeLayout): object {
  return {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    authentication: {
      anonymous: { enabled: false },
      webhook: { enabled: true },
      x509: { clientCAFile: pki("ca.crt") },
    },
    authorization: { mode: "Webhook" },
    tlsCertFile: pki(`${node.name}.crt`),
    tlsPrivateKeyFile: pki(`${node.name}.key`),
    cgroupDriver: "cgroupfs",
    cgroupRoot: node.cgroup,
    containerRuntimeEndpoint: `unix://${containerdSocket(node)}`,
    clusterDNS: [addresses.dnsService],
    clusterDomain: "cluster.local",
    // Many sandboxes have only cgroup v1.
    failCgroupV1: false,
    failSwapOn: false,
    resolvConf: join(node.folder, "resolv.conf"),
    podLogsDir: join(node.folder, "log", "pods"),
    volumePluginDir: join(node.folder, "kubelet", "plugins-of-volumes"),
    // Low thresholds, so that a developer's nearly full disk or memory does not cause evictions.
    evictionHard: { "memory.available": "100Mi", "nodefs.available": "1%", "imagefs.available": "1%" },
    imageGCHighThresholdPercent: 100,
  };
}

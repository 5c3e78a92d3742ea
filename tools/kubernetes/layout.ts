import { join } from "node:path";
import { cacheFolder } from "../cache-folder.ts";

/** The state of a running cluster: certificates, data, logs, images and volumes. `down` removes it. */
export const stateFolder = join(cacheFolder(), "kubernetes");
/** Image archives and build layers. They are kept when the cluster is removed. */
export const imageFolder = join(cacheFolder(), "images");

/** The administrator's kubeconfig. Only its owner can read it. */
export const kubeconfigPath = join(stateFolder, "kubeconfig");
/** Contains one folder per claim, named after its PersistentVolume. */
export const volumesFolder = join(stateFolder, "volumes");
export const logFolder = join(stateFolder, "log");
export const pkiFolder = join(stateFolder, "pki");

/**
 * The cluster's addresses. They all lie in one range, so the host needs only one route. The host reaches pods and
 * Services through the node, as if the node were another machine on its network.
 */
export const addresses = {
  range: "10.250.0.0/16",
  rangePrefix: "10.250.",
  host: "10.250.0.254",
  node: "10.250.0.1",
  linkPrefixLength: 24,
  /** The first node's address on the bridge that links the workers. */
  bridge: "10.250.1.1",
  pods: "10.250.64.0/20",
  services: "10.250.128.0/20",
  apiService: "10.250.128.1",
  dnsService: "10.250.128.10",
} as const;

/** The name of the host's end of the veth pair to the node. */
export const linkName = "kvorum0";
export const nodeName = "node1";
export const apiUrl = `https://${addresses.node}:6443`;

/** The name, the addresses and the files of one node. */
export interface NodeLayout {
  readonly name: string;
  readonly address: string;
  /** The node's part of `addresses.pods`. */
  readonly pods: string;
  readonly folder: string;
  /** The cgroup under which kubelet creates `kubepods`. The nodes share the host's cgroups, so each needs its own. */
  readonly cgroup: string;
}

/** A node that tests can add to the cluster, and take away again. */
export interface Worker extends NodeLayout {
  readonly zone: string;
  readonly macAddress: string;
}

/** The node that runs the control plane. Until a worker is added, it runs every pod. */
export const firstNode: NodeLayout = {
  name: nodeName,
  address: addresses.node,
  pods: "10.250.64.0/21",
  folder: stateFolder,
  cgroup: "/",
};

/** The workers that a cluster can have: `node2` to `node9`. They take the three zones in turn. */
export const WORKERS: readonly Worker[] = [2, 3, 4, 5, 6, 7, 8, 9].map((number, index) => {
  const name = `node${String(number)}`;
  return {
    name,
    address: `10.250.1.${String(number)}`,
    pods: `10.250.${String(70 + number)}.0/24`,
    folder: join(stateFolder, name),
    cgroup: `/kvorum-${name}`,
    zone: `zone-${"abc".charAt(index % 3)}`,
    macAddress: `02:00:00:00:01:0${String(number)}`,
  };
});

export function containerdSocket({ folder }: NodeLayout): string {
  return join(folder, "containerd", "containerd.sock");
}

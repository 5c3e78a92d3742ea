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
export const containerdSocket = join(stateFolder, "containerd", "containerd.sock");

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
  pods: "10.250.64.0/20",
  services: "10.250.128.0/20",
  apiService: "10.250.128.1",
  dnsService: "10.250.128.10",
} as const;

/** The name of the host's end of the veth pair to the node. */
export const linkName = "kvorum0";
export const nodeName = "node1";
export const apiUrl = `https://${addresses.node}:6443`;

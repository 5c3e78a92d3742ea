import { KVORUM_VERSION } from "#/server/lib/base/versions.ts";
import { buildImageForKubeadm, rootCommandImage } from "#/tools/kubernetes/cluster.ts";
import { kubeadmTag, type Mode } from "#/tools/release/kubeadm-image.ts";
import { pageCommands } from "#/test/support/docs/page-commands.ts";
import { clusterImages, type ClusterImages } from "./kubeadm-node.ts";

const PAGE = "docs/server/replace-etcd.md";
const [PREPARE, TO_KVORUM] = pageCommands(PAGE, "Move a kubeadm cluster to Kvorum");
const [TO_ETCD, FINISH] = pageCommands(PAGE, "Move a kubeadm cluster back");

/** The commands of the manual. */
export const COMMANDS = { PREPARE, TO_KVORUM, TO_ETCD, FINISH };

/** The images of one trial, and the variables with which the manual's commands name them. */
export interface TrialImages extends ClusterImages {
  readonly etcdTag: string;
  readonly variables: { readonly IMAGE: string; readonly ETCD_IMAGE: string };
}

/** Builds the images for a cluster that begins with an etcd of this version, such as "v3.6.16". */
export async function trialImages(etcd: string, etcdVersion: string, mode: Mode): Promise<TrialImages> {
  const etcdTag = `${etcdVersion.slice(1)}-0`;
  const variables = {
    IMAGE: `localhost/kvorum/etcd:${kubeadmTag(mode, KVORUM_VERSION)}`,
    ETCD_IMAGE: `localhost/etcd:${etcdTag}`,
  };
  const archives = [
    rootCommandImage(etcd, "etcd", variables.ETCD_IMAGE),
    await buildImageForKubeadm(mode, variables.IMAGE),
  ];
  return { ...(await clusterImages(archives)), etcdTag, variables };
}

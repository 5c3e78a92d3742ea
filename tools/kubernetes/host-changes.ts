import { cacheFolder } from "../cache-folder.ts";
import { SETTINGS } from "./kernel-settings.ts";
import { missingPackages } from "./packages.ts";
import { addresses, linkName, stateFolder } from "./layout.ts";

/** The folders that containerd, the kubelet, buildah and kubectl create. Other installations share them, so they stay. */
export const KEPT_FOLDERS = [
  "/etc/cni",
  "/opt/containerd",
  "/usr/libexec/kubernetes",
  "/var/lib/containers",
  "/var/lib/kubelet",
  "~/.kube/cache",
] as const;

/** Describes, for the user, what a throwaway cluster changes on this machine. */
export function hostChanges(): string {
  const packages = missingPackages();
  return [
    "The cluster runs in Linux namespaces of its own. These changes to the host are undone when it is removed:",
    `  the folder ${stateFolder}, and the cgroup kubepods, with one more for each worker`,
    `  the interface ${linkName}, with a route to ${addresses.range}`,
    `  the kubelet's kernel settings: ${SETTINGS.map((name) => name.replaceAll("/", ".")).join(", ")}`,
    "These stay:",
    `  programs and images in ${cacheFolder()}`,
    `  the folders ${KEPT_FOLDERS.join(", ")}`,
    "  Go's module cache and build cache, if a program has to be built",
    ...(packages.length === 0 ? [] : [`  the Debian packages ${packages.join(", ")}`]),
  ].join("\n");
}

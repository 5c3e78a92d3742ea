import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { firstNode, type NodeLayout } from "./layout.ts";

/** The cgroup mount point. It is either the cgroup v2 hierarchy or, with v1, holds one folder per controller. */
const ROOT = "/sys/fs/cgroup";
/**
 * The cgroup that kubelet creates for its pods. Its name is the only one that could collide with another kubelet on the
 * same host.
 */
const NAME = "kubepods";
const REQUIRED_CONTROLLERS = ["cpu", "cpuset", "memory", "pids"] as const;
/** With cgroup v2, kubelet refuses a cgroup that lacks one of these although the root has it. */
const KUBELET_CONTROLLERS = [...REQUIRED_CONTROLLERS, "hugetlb"] as const;

/** Returns the controllers that kubelet needs and this machine lacks. */
export function missingControllers(root = ROOT): readonly string[] {
  const available = availableControllers(root);
  return REQUIRED_CONTROLLERS.filter((name) => !available.includes(name));
}

/** Checks whether the pod cgroups contain processes, which means that another kubelet is running pods on this host. */
export function podCgroupsHaveProcesses(): boolean {
  return podCgroups(firstNode).some((folder) => hasProcesses(folder));
}

/** Removes the pod cgroups. They are empty once all of the node's processes have exited. */
export function removePodCgroups(node = firstNode): void {
  // Several names under the root can link to one hierarchy.
  for (const folder of podCgroups(node)) if (existsSync(folder)) remove(folder);
}

/** Creates a worker's cgroup, which kubelet requires in every hierarchy. */
export function createWorkerCgroup({ cgroup }: NodeLayout, root = ROOT): void {
  for (const hierarchy of hierarchies(root)) mkdirSync(join(hierarchy, cgroup), { recursive: true });
  if (isUnified(root)) {
    const controllers = KUBELET_CONTROLLERS.filter((name) => availableControllers(root).includes(name));
    // systemd never enables hugetlb. It can withdraw another controller, unless a child has enabled that too.
    for (const folder of [root, join(root, cgroup)])
      writeFileSync(join(folder, "cgroup.subtree_control"), controllers.map((name) => `+${name}`).join(" "));
  }
  // With cgroup v1, a new cpuset has no CPU and no memory.
  for (const file of ["cpuset.cpus", "cpuset.mems"].filter((name) => existsSync(join(root, "cpuset", name))))
    writeFileSync(join(root, "cpuset", cgroup, file), readFileSync(join(root, "cpuset", file)));
}

function podCgroups(node: NodeLayout): readonly string[] {
  const name = node === firstNode ? NAME : node.cgroup;
  return hierarchies(ROOT)
    .map((hierarchy) => join(hierarchy, name))
    .filter((folder) => existsSync(folder));
}

function isUnified(root: string): boolean {
  return existsSync(join(root, "cgroup.procs"));
}

function hierarchies(root: string): readonly string[] {
  if (isUnified(root)) return [root];
  return existsSync(root) ? readdirSync(root).map((name) => join(root, name)) : [];
}

function availableControllers(root: string): readonly string[] {
  if (!isUnified(root)) return hierarchies(root).map((folder) => basename(folder));
  return readFileSync(join(root, "cgroup.controllers"), "utf8").trim().split(" ");
}

function children(folder: string): readonly string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(folder, name));
}

function hasProcesses(folder: string): boolean {
  return (
    readFileSync(join(folder, "cgroup.procs"), "utf8") !== "" || children(folder).some((child) => hasProcesses(child))
  );
}

function remove(folder: string): void {
  for (const child of children(folder)) remove(child);
  rmdirSync(folder);
}

import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { firstNode, type NodeLayout } from "./layout.ts";

/** The cgroup mount point. It is either the cgroup v2 hierarchy or, with v1, holds one folder per controller. */
const ROOT = "/sys/fs/cgroup";
/**
 * The cgroup that kubelet creates for its pods. Its name is the only one that could collide with another kubelet on the
 * same host.
 */
const NAME = "kubepods";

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
export function createWorkerCgroup({ cgroup }: NodeLayout): void {
  for (const hierarchy of hierarchies()) mkdirSync(join(hierarchy, cgroup), { recursive: true });
  // With cgroup v1, a new cpuset has no CPU and no memory.
  for (const file of ["cpuset.cpus", "cpuset.mems"].filter((name) => existsSync(join(ROOT, "cpuset", name))))
    writeFileSync(join(ROOT, "cpuset", cgroup, file), readFileSync(join(ROOT, "cpuset", file)));
}

function podCgroups(node: NodeLayout): readonly string[] {
  const name = node === firstNode ? NAME : node.cgroup;
  return hierarchies()
    .map((hierarchy) => join(hierarchy, name))
    .filter((folder) => existsSync(folder));
}

function hierarchies(): readonly string[] {
  if (existsSync(join(ROOT, "cgroup.procs"))) return [ROOT];
  return existsSync(ROOT) ? readdirSync(ROOT).map((name) => join(ROOT, name)) : [];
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

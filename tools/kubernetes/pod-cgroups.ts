import { existsSync, readdirSync, readFileSync, rmdirSync } from "node:fs";
import { join } from "node:path";

/** The cgroup mount point. It is either the cgroup v2 hierarchy or, with v1, holds one folder per controller. */
const ROOT = "/sys/fs/cgroup";
/**
 * The cgroup that kubelet creates for its pods. Its name is the only one that could collide with another kubelet on the
 * same host.
 */
const NAME = "kubepods";

/** Checks whether the pod cgroups contain processes, which means that another kubelet is running pods on this host. */
export function podCgroupsHaveProcesses(): boolean {
  return podCgroups().some((folder) => hasProcesses(folder));
}

/** Removes the pod cgroups. They are empty once all of the node's processes have exited. */
export function removePodCgroups(): void {
  for (const folder of podCgroups()) remove(folder);
}

function podCgroups(): readonly string[] {
  const controllers = existsSync(ROOT) ? readdirSync(ROOT).map((name) => join(ROOT, name)) : [];
  return [ROOT, ...controllers].map((folder) => join(folder, NAME)).filter((folder) => existsSync(folder));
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

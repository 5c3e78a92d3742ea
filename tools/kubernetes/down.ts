import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, rmdirSync, rmSync } from "node:fs";
import { restoreKernelSettings } from "./kernel-settings.ts";
import { PRIVATE_FOLDERS, stopMachine } from "./machine.ts";
import { withFileLock } from "./file-lock.ts";
import { firstNode, linkName, stateFolder, WORKERS } from "./layout.ts";
import { podCgroupsHaveProcesses, removePodCgroups } from "./pod-cgroups.ts";
import { requireRootOnLinux } from "./require-root.ts";

/** Options for removing the cluster. */
export interface DownOptions {
  readonly log?: (line: string) => void;
}

const CLEANUP_TIMEOUT_MS = 60_000;

/**
 * Stops the cluster, or cleans up after a crashed one, and removes all its data. Image archives and build layers are
 * kept.
 */
export async function down(options: DownOptions = {}): Promise<void> {
  requireRootOnLinux();
  await withFileLock("kubernetes", () => removeCluster(options));
}

/** Like `down`, for callers that already hold the lock. */
export async function removeCluster({ log = console.log }: DownOptions = {}): Promise<void> {
  if (!existsSync(stateFolder)) return;
  const startMs = performance.now();
  for (const worker of WORKERS) await stopMachine(worker);
  const wasRunning = await stopMachine(firstNode);
  removeLink();
  if (!podCgroupsHaveProcesses()) removePodCgroups();
  for (const worker of WORKERS) removePodCgroups(worker);
  restoreKernelSettings();
  unmountLeftovers();
  rmSync(stateFolder, { recursive: true, force: true });
  for (const folder of PRIVATE_FOLDERS.filter((path) => path !== "/run")) removeIfEmpty(folder);
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  log(`${wasRunning ? "the cluster is gone" : "removed what was left of a cluster"} (${seconds} s)`);
}

/**
 * Removes the host's end of the veth pair, and with it the route. The kernel would also remove them, but only after a
 * delay.
 */
function removeLink(): void {
  if (linkExists()) spawnSync("ip", ["link", "delete", linkName], { timeout: CLEANUP_TIMEOUT_MS });
  if (linkExists())
    throw new Error(`the interface ${linkName} could not be removed: try \`ip link delete ${linkName}\``);
}

/** Checks whether the host's end of the veth pair to the node exists. */
export function linkExists(): boolean {
  return spawnSync("ip", ["link", "show", linkName], { timeout: CLEANUP_TIMEOUT_MS }).status === 0;
}

/**
 * Unmounts everything under the state folder, so that removing the folder deletes nothing on another file system. There
 * are normally no such mounts, because the node runs in its own mount namespace.
 */
function unmountLeftovers(): void {
  const mountPoints = readFileSync("/proc/self/mountinfo", "utf8")
    .split("\n")
    .map((line) => line.split(" ")[4] ?? "")
    .filter((folder) => folder.startsWith(`${stateFolder}/`));
  for (const folder of mountPoints.toReversed())
    execFileSync("umount", ["--lazy", folder], { timeout: CLEANUP_TIMEOUT_MS, stdio: ["ignore", "ignore", "pipe"] });
}

function removeIfEmpty(folder: string): void {
  if (existsSync(folder) && readdirSync(folder).length === 0) rmdirSync(folder);
}

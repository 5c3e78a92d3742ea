import { readFileSync } from "node:fs";
import { posix } from "node:path";

/** Returns a file's text, or "" if it cannot be read. */
export type ReadText = (path: string) => string;

/**
 * Returns the lowest memory limit of this process's cgroup and its ancestors, or Infinity.
 *
 * `process.constrainedMemory` sees neither a limit on an ancestor, such as a systemd slice, nor the difference between
 * cgroup v1's limit and its soft limit, which Docker sets for a mere reservation.
 */
export function cgroupMemoryLimit(read: ReadText = readText): number {
  const limits = cgroups("memory", read).flatMap(({ isV1, file }) =>
    isV1
      ? [file("memory.limit_in_bytes"), /^hierarchical_memory_limit (\d+)/m.exec(file("memory.stat"))?.[1]]
      : [file("memory.max"), file("memory.high")],
  );
  return Math.min(...limits.map((text) => Number(text) || Infinity));
}

/** Returns how many more threads this process's cgroup and its ancestors allow, or Infinity. */
export function cgroupFreeTasks(read: ReadText = readText): number {
  return Math.min(
    ...cgroups("pids", read).map(({ file }) => (Number(file("pids.max")) || Infinity) - Number(file("pids.current"))),
  );
}

/** Returns this process's cgroup for a controller, and its ancestors. */
export function cgroups(
  controller: "cpu" | "memory" | "pids",
  read: ReadText,
): readonly { isV1: boolean; file: ReadText }[] {
  const groups = read("/proc/self/cgroup");
  const v1Path = new RegExp(`^\\d+:(?:\\w+,)*${controller}(?:,\\w+)*:(.*)$`, "m").exec(groups)?.[1];
  const path = v1Path ?? /^0::(.*)$/m.exec(groups)?.[1];
  if (path === undefined) return [];
  const isV1 = v1Path !== undefined;
  // A container has its own cgroup mounted at the top, under whatever path this process sees.
  return ancestors(path).map((folder) => ({
    isV1,
    file: (name) => read(posix.join("/sys/fs/cgroup", isV1 ? controller : "", folder, name)),
  }));
}

function ancestors(path: string): readonly string[] {
  const parent = posix.dirname(path);
  return parent === path ? [path] : [path, ...ancestors(parent)];
}

export function readText(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}

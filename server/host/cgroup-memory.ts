import { readFileSync } from "node:fs";
import { posix } from "node:path";

/** Returns a file's text, or "" if it cannot be read. */
type ReadText = (path: string) => string;

/**
 * Returns the lowest memory limit of this process's cgroup and its ancestors, or Infinity.
 *
 * `process.constrainedMemory` sees neither a limit on an ancestor, such as a systemd slice, nor the difference between
 * cgroup v1's limit and its soft limit, which Docker sets for a mere reservation.
 */
export function cgroupMemoryLimit(read: ReadText = readText): number {
  const groups = read("/proc/self/cgroup");
  const v1Path = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(groups)?.[1];
  const path = v1Path ?? /^0::(.*)$/m.exec(groups)?.[1];
  if (path === undefined) return Infinity;
  const mount = v1Path === undefined ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory";
  // A container has its own cgroup mounted at the top, under whatever path this process sees.
  const limits = ancestors(path).flatMap((folder) => {
    const file = (name: string): string => read(posix.join(mount, folder, name));
    if (v1Path === undefined) return [file("memory.max"), file("memory.high")];
    return [file("memory.limit_in_bytes"), /^hierarchical_memory_limit (\d+)/m.exec(file("memory.stat"))?.[1]];
  });
  return Math.min(...limits.map((text) => Number(text) || Infinity));
}

function ancestors(path: string): readonly string[] {
  const parent = posix.dirname(path);
  return parent === path ? [path] : [path, ...ancestors(parent)];
}

function readText(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}

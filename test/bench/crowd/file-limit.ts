/** The descriptors that a process needs beside those of the clients' connections. */
const SPARE_FILES = 1000;

/**
 * Returns a message if a process could not hold the connections. `limits` is the text of /proc/self/limits. Only the hard
 * limit counts, because Node and Go both raise their soft limit to it.
 */
export function fileLimitProblem(limits: string, connections: number): string | undefined {
  const limit = Number(/^Max open files +\S+ +(\d+)/m.exec(limits)?.[1] ?? Infinity);
  const needed = connections + SPARE_FILES;
  if (limit >= needed) return undefined;
  return (
    `the run needs ${String(needed)} open files in one process, but the hard limit is ${String(limit)}. ` +
    `Raise it with "ulimit -n ${String(needed)}" as root, or use fewer --agents`
  );
}

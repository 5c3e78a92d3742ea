import { readFileSync } from "node:fs";

/**
 * Returns a string that uniquely identifies a process, or undefined if it is not running. The string includes the start
 * time, because PIDs are reused.
 */
export function processIdentity(pid: number): string | undefined {
  const start = startTime(pid);
  return start === undefined ? undefined : `${String(pid)} ${start}`;
}

/** Returns the PID of the process with this identity, if it is still running. */
export function pidIfRunning(identity: string): number | undefined {
  const pid = Number(identity.split(" ")[0]);
  return processIdentity(pid) === identity ? pid : undefined;
}

/** Returns the start time in kernel clock ticks, or undefined if the process has exited or is a zombie. */
function startTime(pid: number): string | undefined {
  try {
    const stat = readFileSync(`/proc/${String(pid)}/stat`, "utf8");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return fields[0] === "Z" ? undefined : fields[19];
  } catch {
    return undefined;
  }
}

import { spawnSync, type ChildProcess } from "node:child_process";

/**
 * Kills a child process and its descendants, for a child that shares the plugin's process group. The descendants matter
 * because `kubectl` may be a wrapper script, and a login helper may still be waiting for the user. If `ps` is not
 * available, only the child is killed.
 */
export function killTree({ pid, exitCode, signalCode }: ChildProcess): void {
  if (pid === undefined || exitCode !== null || signalCode !== null) return;
  const { stdout, error } = spawnSync("ps", ["-A", "-o", "pid=", "-o", "ppid="], { encoding: "utf8" });
  const rows = error ? [] : stdout.split("\n").map((line) => line.trim().split(/\s+/).map(Number));
  const tree = new Set([pid]);
  for (const parent of tree) for (const [child, parentPid] of rows) if (parentPid === parent && child) tree.add(child);
  for (const processId of tree) {
    try {
      process.kill(processId, "SIGKILL");
    } catch (failure) {
      // The process has just exited, or a login helper runs as another user.
      if (!["ESRCH", "EPERM"].includes((failure as NodeJS.ErrnoException).code ?? "")) throw failure;
    }
  }
}

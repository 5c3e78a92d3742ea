import { spawnSync } from "node:child_process";

/**
 * Returns the strace command that delays each sync by 5 ms. Kvorum syncs its log with O_DSYNC writes, so its pwrite64
 * calls are delayed too. With -D, the server keeps the process ID that was spawned.
 */
export function slowSyncWrapper(isKvorum: boolean): readonly [string, ...string[]] {
  const calls = isKvorum ? "fsync,fdatasync,pwrite64" : "fsync,fdatasync";
  const delay = ["-e", `trace=${calls}`, "-e", `inject=${calls}:delay_exit=5000`];
  return ["strace", "-D", "-f", "--seccomp-bpf", "-o", "/dev/null", ...delay];
}

/** Returns the reason why syncs cannot be delayed on this machine, or undefined if they can. */
export function slowSyncProblem(): string | undefined {
  const [program, ...args] = slowSyncWrapper(true);
  // With -D, a failure of strace would not show in the exit status.
  const probe = [...args.filter((arg) => arg !== "-D"), "true"];
  const { error, status, stderr } = spawnSync(program, probe, { encoding: "utf8" });
  if (error) return `strace is missing or cannot be started (${error.message})`;
  return status === 0 ? undefined : `strace failed (${stderr.trim().replaceAll("\n", "; ")})`;
}

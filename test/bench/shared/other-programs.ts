import { readdirSync, readFileSync } from "node:fs";
import { statFields, TICKS_PER_SECOND } from "#/test/support/processes/process-stats.ts";

/** PF_KTHREAD in the flags of /proc/PID/stat. */
const KERNEL_THREAD_FLAG = 0x20_00_00;

/** One process of the machine. */
export interface ProcessUsage {
  readonly pid: number;
  readonly parentPid: number;
  /** The process that traces this one, or 0. */
  readonly tracerPid: number;
  /** Includes the children that have exited, so that a sum over all processes keeps their time. */
  readonly cpuSeconds: number;
}

/**
 * Sums the CPU time of the processes that are not the benchmark's. The benchmark's are its descendants and their
 * tracers, because `strace -D` detaches from its parent.
 */
export function otherProgramsCpuSeconds(processes: readonly ProcessUsage[], benchmarkPid: number): number {
  const own = new Set(processes.filter(({ pid }) => pid === benchmarkPid));
  // The loop also visits the processes that it adds.
  for (const { pid, tracerPid } of own) {
    for (const each of processes) if (each.parentPid === pid || each.pid === tracerPid) own.add(each);
  }
  return processes.filter((each) => !own.has(each)).reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0);
}

/** Lists the processes that /proc shows, without kernel threads. */
export function readProcesses(): readonly ProcessUsage[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      try {
        return (
          parseProcess(readFileSync(`/proc/${pid}/stat`, "utf8"), readFileSync(`/proc/${pid}/status`, "utf8")) ?? []
        );
      } catch {
        // The process has exited since the listing, or is hidden from this user.
        return [];
      }
    });
}

/** Parses /proc/PID/stat and /proc/PID/status. Returns undefined for a kernel thread, because those do the servers' I/O. */
export function parseProcess(stat: string, status: string): ProcessUsage | undefined {
  const fields = statFields(stat);
  if ((Number(fields[6]) & KERNEL_THREAD_FLAG) !== 0) return undefined;
  return {
    pid: Number(stat.split(" ")[0]),
    parentPid: Number(fields[1]),
    tracerPid: Number(/^TracerPid:\s+(\d+)$/m.exec(status)?.[1] ?? 0),
    cpuSeconds: fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND,
  };
}

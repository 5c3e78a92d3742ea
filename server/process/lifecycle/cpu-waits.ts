import { cgroups, readText, type ReadText } from "../../lib/system/cgroup-limits.ts";

/** The total times for which this process has lacked a CPU. They are 0 on a system that does not report them. */
export interface CpuWaits {
  /** The time in which the main thread could have run, but did not. */
  readonly cpuWaitMs: number;
  /** The time for which the limit of its cgroup or an ancestor has stopped it, added up over all CPUs. */
  readonly throttledMs: number;
}

export function readCpuWaits(read: ReadText = readText): CpuWaits {
  const throttledMs = cgroups("cpu", read).map(({ isV1, file }) => {
    const total = Number(/^throttled_(?:time|usec) (\d+)/m.exec(file("cpu.stat"))?.[1] ?? 0);
    return total / (isV1 ? 1e6 : 1e3);
  });
  const runQueueNs = Number(read("/proc/self/schedstat").split(" ")[1] ?? 0);
  return { cpuWaitMs: runQueueNs / 1e6, throttledMs: Math.max(0, ...throttledMs) };
}

import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "../../support/members/cluster.ts";
import { processCpuSeconds, processMemory } from "../../support/processes/process-stats.ts";
import type { ServerBinary } from "../../support/members/server-binary.ts";

/**
 * The wait after startup for the JIT compiler and caches to settle. Code that runs only ten times per second is
 * compiled late.
 */
const SETTLE_MS = 30_000;

/** The resource usage of three members without any clients. */
export interface IdleUsage {
  /** Each member's CPU usage, as a percentage of one core. */
  readonly cpuPercent: readonly number[];
  readonly rss: readonly number[];
}

/** Measures CPU usage over `durationMs`, and RSS at the end. */
export async function measureIdleCluster(binary: ServerBinary, durationMs: number): Promise<IdleUsage> {
  const cluster = await Cluster.create({ binary, size: 3 });
  try {
    await cluster.start();
    await sleep(SETTLE_MS);
    const pids = cluster.members.map((member) => member.pid);
    const startMs = performance.now();
    const cpuSecondsBefore = pids.map(processCpuSeconds);
    await sleep(durationMs);
    const seconds = (performance.now() - startMs) / 1000;
    return {
      cpuPercent: pids.map((pid, i) => ((processCpuSeconds(pid) - (cpuSecondsBefore[i] ?? 0)) / seconds) * 100),
      rss: pids.map((pid) => processMemory(pid).rss),
    };
  } finally {
    await cluster.destroy();
  }
}

/**
 * Starts several fresh clusters, one after another. Returns each cluster's startup time in milliseconds, from the start
 * of the first process until all three members are ready.
 */
export async function measureStartupTimes(binary: ServerBinary, count: number): Promise<readonly number[]> {
  const durationsMs: number[] = [];
  for (let i = 0; i < count; i++) {
    const cluster = await Cluster.create({ binary, size: 3 });
    try {
      const startMs = performance.now();
      await cluster.start();
      durationsMs.push(performance.now() - startMs);
    } finally {
      await cluster.destroy();
    }
  }
  return durationsMs;
}

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterMember } from "../../support/cluster.ts";
import { processCpuSeconds } from "../../support/process-stats.ts";

const IDLE_WINDOW_MS = 1000;
/** The share of a core below which a member counts as idle. */
const IDLE_CPU_SHARE = 0.1;
const MAX_IDLE_CHECKS = 300;

/** Waits until the members have finished the background work of a fill. Rejects if they stay busy. */
export async function settle(members: readonly ClusterMember[]): Promise<void> {
  for (let check = 0; check < MAX_IDLE_CHECKS; check++) {
    const before = meanCpuSeconds(members);
    await sleep(IDLE_WINDOW_MS);
    if ((meanCpuSeconds(members) - before) * 1000 < IDLE_CPU_SHARE * IDLE_WINDOW_MS) return;
  }
  throw new Error(`the members are still busy ${String((MAX_IDLE_CHECKS * IDLE_WINDOW_MS) / 1000)} s after the fill`);
}

/** Returns the mean of the CPU times that the members have used since they started. */
export function meanCpuSeconds(members: readonly ClusterMember[]): number {
  return members.reduce((sum, { pid }) => sum + processCpuSeconds(pid), 0) / members.length;
}

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { processCpuSeconds } from "#/test/support/processes/process-stats.ts";

/** The share of a core below which a member counts as idle. */
const IDLE_CPU_SHARE = 0.1;
const AFTER_FILL: IdleWait = { windowMs: 1000, timeoutMs: 300_000 };

export interface IdleWait {
  /** The period over which the members must be idle. */
  readonly windowMs: number;
  readonly timeoutMs: number;
}

/** Waits until the members have finished the background work of a fill. Rejects if they stay busy. */
export async function settle(members: readonly ClusterMember[]): Promise<void> {
  if (await waitUntilIdle(members, AFTER_FILL)) return;
  throw new Error(`the members are still busy ${String(AFTER_FILL.timeoutMs / 1000)} s after the fill`);
}

/** Waits until the members are idle on average. Returns false if they stay busy until the timeout. */
export async function waitUntilIdle(
  members: readonly ClusterMember[],
  { windowMs, timeoutMs }: IdleWait,
): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += windowMs) {
    const before = meanCpuSeconds(members);
    await sleep(windowMs);
    if ((meanCpuSeconds(members) - before) * 1000 < IDLE_CPU_SHARE * windowMs) return true;
  }
  return false;
}

/** Returns the mean of the CPU times that the members have used since they started. */
function meanCpuSeconds(members: readonly ClusterMember[]): number {
  return members.reduce((sum, { pid }) => sum + processCpuSeconds(pid), 0) / members.length;
}

import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { processDiskReadBytes, processMemory } from "#/test/support/processes/process-stats.ts";
import { withCpuPerOperation } from "./cpu-meter.ts";
import { usedBytes } from "./disk.ts";
import type { Driver, Figures } from "./driver.ts";

const MIB = 1024 * 1024;

/**
 * A function that takes one measurement of a member and returns the measured values. `driver` runs the Go load
 * generator.
 */
export type Run = (member: ClusterMember, driver: Driver) => Promise<Figures>;

/** Runs the measurements in order, and merges their figures. */
export function sequence(...runs: readonly Run[]): Run {
  return async (member, driver) => {
    const figures = {};
    for (const run of runs) Object.assign(figures, await run(member, driver));
    return figures;
  };
}

/** Runs a load step of the driver, and adds the member's CPU time per operation. */
export function measureLoad(step: string, clients: number): Run {
  return (member, driver) => withCpuPerOperation([member], () => driver(member.clientUrl, step, clients));
}

/** Adds the member's reads from the disk, which show whether the machine has kept the store in its page cache. */
export function withDiskReads(run: Run): Run {
  return async (member, driver) => {
    const { pid } = member;
    const bytesBefore = processDiskReadBytes(pid);
    const figures = await run(member, driver);
    // The counter of a restarted member begins at zero.
    const bytes = processDiskReadBytes(member.pid) - (member.pid === pid ? bytesBefore : 0);
    return { ...figures, diskReadMib: Math.round(bytes / MIB) };
  };
}

/** Runs a maintenance step with two connections: one for the task and one for a single concurrent writer. */
export function measureMaintenance(step: string): Run {
  return (member, driver) => driver(member.clientUrl, step, 2);
}

/** Kills the member with SIGKILL, and measures the time from its restart to the first successful read. */
export async function measureRestart(member: ClusterMember, driver: Driver): Promise<Figures> {
  await member.kill();
  const startMs = Date.now();
  member.start();
  const { readAtMs = Number.NaN } = await driver(member.clientUrl, "first-read", 1);
  return { seconds: (readAtMs - startMs) / 1000 };
}

/** Rejects unless the store has all its keys. */
export function checkKeyCount(member: ClusterMember, driver: Driver): Promise<Figures> {
  return driver(member.clientUrl, "count", 1);
}

/** Measures the member's current anonymous memory. */
export function measureMemory(member: ClusterMember): Promise<Figures> {
  return Promise.resolve({ anonymousMib: processMemory(member.pid).anonymous / MIB });
}

/** Measures the current size of the member's data directory. */
export function measureDisk(member: ClusterMember): Promise<Figures> {
  return Promise.resolve({ diskMib: usedBytes(member.dataDir) / MIB });
}

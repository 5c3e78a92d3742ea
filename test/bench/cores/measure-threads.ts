import { readFileSync } from "node:fs";
import { must } from "#/server/lib/base/assert.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { processMemory } from "#/test/support/processes/process-stats.ts";
import { readCpu } from "../shared/cpu-meter.ts";
import type { Figures } from "../shared/driver.ts";

export interface MeasuredServer {
  readonly member: ClusterMember;
  readonly isKvorum: boolean;
}

/** Runs a load that returns the figure `operations`, and returns the CPU time per operation of the process and its threads. */
export async function measureThreads(
  { member, isKvorum }: MeasuredServer,
  load: () => Promise<Figures>,
): Promise<Figures> {
  const { pid } = member;
  const before = must(readCpu(member));
  const { operations = Number.NaN, perSecond } = await load();
  const after = must(readCpu(member));
  const micros = (seconds: number): number => (1e6 * seconds) / operations;
  const threadMicros = (id: string): number =>
    micros((after.threadSeconds.get(id) ?? 0) - (before.threadSeconds.get(id) ?? 0));
  const ioThreads = [...after.threadSeconds.keys()].filter((id) =>
    readFileSync(`/proc/${String(pid)}/task/${id}/comm`, "utf8").startsWith("io-"),
  );
  const cpuMicros = micros(after.seconds - before.seconds);
  // Go spreads etcd's work over all cores.
  const mainMicros = isKvorum ? threadMicros(String(pid)) : cpuMicros;
  return {
    perCoreSecond: 1e6 / mainMicros,
    mainMicros,
    ioMicros: Math.max(0, ...ioThreads.map(threadMicros)),
    cpuMicros,
    ...(perSecond !== undefined && { perSecond }),
    anonymousMib: processMemory(pid).anonymous / 1024 ** 2,
  };
}

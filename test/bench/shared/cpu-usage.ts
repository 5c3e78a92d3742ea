import { ETCD } from "./contender.ts";
import type { Figures } from "./driver.ts";
import type { Sample } from "./summary.ts";

/** The CPU time that a process and each of its threads have used since they started. */
export interface CpuReading {
  readonly pid: number;
  readonly seconds: number;
  readonly threadSeconds: ReadonlyMap<string, number>;
}

/** The CPU time that one member has used during a measurement. */
export interface CpuUsage {
  readonly seconds: number;
  readonly busiestThreadSeconds: number;
}

/** Returns a member's usage. `ends` has the last reading of each of its processes, so a restart adds a second one. */
export function cpuUsage(start: CpuReading | undefined, ends: readonly CpuReading[]): CpuUsage {
  let [seconds, busiestThreadSeconds] = [0, 0];
  for (const end of ends) {
    const before = end.pid === start?.pid ? start : undefined;
    const threads = Array.from(end.threadSeconds, ([id, used]) => used - (before?.threadSeconds.get(id) ?? 0));
    seconds += end.seconds - (before?.seconds ?? 0);
    busiestThreadSeconds += Math.max(0, ...threads);
  }
  return { seconds, busiestThreadSeconds };
}

/** Returns the CPU time per operation of the busiest member and of the busiest thread, because those limit the rate. */
export function perOperation(usages: readonly CpuUsage[], operations: number): Figures {
  return {
    cpuMicros: (Math.max(...usages.map(({ seconds }) => seconds)) * 1e6) / operations,
    threadMicros: (Math.max(...usages.map(({ busiestThreadSeconds }) => busiestThreadSeconds)) * 1e6) / operations,
  };
}

/** Returns the labels of the figures of `perOperation`. */
export function cpuLabels(operation: string): Readonly<Record<"cpuMicros" | "threadMicros", string>> {
  return {
    cpuMicros: `server CPU per ${operation}, µs`,
    threadMicros: `CPU per ${operation} of Kvorum's busiest thread, and of etcd as a whole, µs`,
  };
}

/** Replaces the time of etcd's busiest thread with its whole time, because Go spreads the same work over all cores. */
export function withWholeTimeOfEtcd<T extends Pick<Sample, "server" | "figures">>(sample: T): T {
  const { cpuMicros, threadMicros } = sample.figures;
  if (sample.server !== ETCD || cpuMicros === undefined || threadMicros === undefined) return sample;
  return { ...sample, figures: { ...sample.figures, threadMicros: cpuMicros } };
}

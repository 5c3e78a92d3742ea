import { readdirSync, readFileSync } from "node:fs";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { processCpuSeconds, statCpuSeconds } from "#/test/support/processes/process-stats.ts";
import { cpuUsage, perOperation, type CpuReading, type CpuUsage } from "./cpu-usage.ts";
import type { Figures } from "./driver.ts";

type Member = Pick<ClusterMember, "pid" | "isRunning">;

/** Measures the CPU time of members and of their threads, from its construction on. */
export class CpuMeter {
  readonly #startMs = performance.now();
  readonly #readings: ReadonlyMap<Member, CpuReading[]>;
  readonly #starts: ReadonlyMap<Member, CpuReading | undefined>;

  constructor(members: readonly Member[]) {
    this.#starts = new Map(members.map((member) => [member, readCpu(member)]));
    this.#readings = new Map(members.map((member) => [member, []]));
  }

  /** Reads the counters. A process that exits counts only until the last call before that. */
  sample(): void {
    for (const [member, readings] of this.#readings) {
      const reading = readCpu(member);
      if (reading && reading.pid === readings.at(-1)?.pid) readings.pop();
      if (reading) readings.push(reading);
    }
  }

  /** Returns each member's usage so far. */
  read(): readonly CpuUsage[] {
    this.sample();
    return Array.from(this.#readings, ([member, readings]) => cpuUsage(this.#starts.get(member), readings));
  }

  /** Returns the figures `cpuMicros` and `threadMicros`. */
  perOperation(operations: number): Figures {
    return perOperation(this.read(), operations);
  }

  /** Returns the CPU time of all members together, as a percentage of one core. */
  percent(): number {
    const seconds = this.read().reduce((sum, usage) => sum + usage.seconds, 0);
    return (100 * seconds) / ((performance.now() - this.#startMs) / 1000);
  }
}

/** Runs a load that returns the figure `operations`, and replaces that figure with the CPU times per operation. */
export async function withCpuPerOperation(members: readonly Member[], load: () => Promise<Figures>): Promise<Figures> {
  const meter = new CpuMeter(members);
  const { operations = Number.NaN, ...figures } = await load();
  return { ...figures, ...meter.perOperation(operations) };
}

/** Reads the counters of a member's process and threads. Returns undefined if it is not running. */
export function readCpu(member: Member): CpuReading | undefined {
  if (!member.isRunning) return undefined;
  const { pid } = member;
  return unlessExited(() => {
    const threads = readThreadFiles(pid, "stat").map(([thread, stat]) => [thread, statCpuSeconds(stat)] as const);
    return { pid, seconds: processCpuSeconds(pid), threadSeconds: new Map(threads) };
  });
}

/** Reads one file of each thread in /proc. There are none if the process has exited. */
export function readThreadFiles(pid: number, file: string): readonly (readonly [thread: string, text: string])[] {
  const folder = `/proc/${String(pid)}/task`;
  return (unlessExited(() => readdirSync(folder)) ?? []).flatMap((thread) => {
    const text = unlessExited(() => readFileSync(`${folder}/${thread}/${file}`, "utf8"));
    return text === undefined ? [] : [[thread, text] as const];
  });
}

function unlessExited<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ESRCH") return undefined;
    throw error;
  }
}

import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { anonymousMib } from "../shared/peak-memory.ts";
import { CpuMeter } from "../shared/cpu-meter.ts";
import { perOperation, type CpuUsage } from "../shared/cpu-usage.ts";
import { deviceBytes } from "../shared/device.ts";
import type { Figures } from "../shared/driver.ts";
import { median } from "../shared/summary.ts";
import { readWakeUps, wakeUpsBetween, type WakeUps } from "./wake-ups.ts";

const MEMORY_SAMPLE_EVERY_MS = 1000;

/** Measures the mean CPU time, wake-ups, memory and disk traffic of a cluster's members. */
export class UsageMeter implements Disposable {
  readonly #members: readonly ClusterMember[];
  readonly #pids: readonly number[];
  readonly #memorySamples: number[] = [];
  #timer: NodeJS.Timeout | undefined;
  #start = { ms: Number.NaN, read: Number.NaN, written: Number.NaN };
  #cpuMeter: CpuMeter | undefined;
  #cpuUsages: readonly CpuUsage[] = [];
  #seconds = Number.NaN;
  #wakeUpsAtStart: readonly (readonly [pid: number, start: WakeUps])[] = [];
  #wakeUps = Number.NaN;

  constructor(members: readonly ClusterMember[]) {
    this.#members = members;
    this.#pids = members.map(({ pid }) => pid);
  }

  start(): void {
    this.#start = { ms: performance.now(), ...deviceBytes() };
    this.#cpuMeter = new CpuMeter(this.#members);
    this.#wakeUpsAtStart = this.#pids.map((pid) => [pid, readWakeUps(pid)]);
    this.#timer = setInterval(() => this.#sampleMemory(), MEMORY_SAMPLE_EVERY_MS);
  }

  /** Ends the measurement of CPU time, wake-ups and memory. */
  stop(): void {
    clearInterval(this.#timer);
    this.#sampleMemory();
    this.#seconds = (performance.now() - this.#start.ms) / 1000;
    this.#cpuUsages = this.#cpuMeter?.read() ?? [];
    this.#wakeUps = this.#wakeUpsAtStart.reduce(
      (sum, [pid, start]) => sum + wakeUpsBetween(start, readWakeUps(pid)),
      0,
    );
  }

  /** Returns the figures for a load. The disk writes count until this call, so that the members' files can be flushed first. */
  figures({ valueBytes = Number.NaN, operations = Number.NaN }: Figures): Figures {
    const cpuSeconds = this.#cpuUsages.reduce((sum, { seconds }) => sum + seconds, 0);
    return {
      cpuPercent: (100 * cpuSeconds) / this.#cpuUsages.length / this.#seconds,
      ...perOperation(this.#cpuUsages, operations),
      wakeUpsPerSecond: this.#wakeUps / this.#pids.length / this.#seconds,
      anonymousMib: median(this.#memorySamples),
      peakAnonymousMib: Math.max(...this.#memorySamples),
      diskReadMib: Math.round((deviceBytes().read - this.#start.read) / this.#members.length / 1024 ** 2),
      writtenPerByte: (deviceBytes().written - this.#start.written) / this.#members.length / valueBytes,
    };
  }

  /** Returns the members' mean anonymous memory at this moment. */
  currentAnonymousMib(): number {
    return this.#pids.reduce((sum, pid) => sum + anonymousMib(pid), 0) / this.#pids.length;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #sampleMemory(): void {
    this.#memorySamples.push(this.currentAnonymousMib());
  }
}

import type { ClusterMember } from "../../support/members/cluster.ts";
import { anonymousMib } from "../shared/peak-memory.ts";
import { deviceBytes } from "../shared/device.ts";
import type { Figures } from "../shared/driver.ts";
import { meanCpuSeconds } from "../shared/settle.ts";
import { median } from "../shared/summary.ts";

const MEMORY_SAMPLE_EVERY_MS = 1000;

/** Measures the mean CPU time, memory and disk traffic of a cluster's members. */
export class UsageMeter implements Disposable {
  readonly #members: readonly ClusterMember[];
  readonly #pids: readonly number[];
  readonly #memorySamples: number[] = [];
  #timer: NodeJS.Timeout | undefined;
  #start = { ms: Number.NaN, cpuSeconds: Number.NaN, read: Number.NaN, written: Number.NaN };
  #cpuPercent = Number.NaN;

  constructor(members: readonly ClusterMember[]) {
    this.#members = members;
    this.#pids = members.map(({ pid }) => pid);
  }

  start(): void {
    this.#start = { ms: performance.now(), cpuSeconds: this.#cpuSeconds(), ...deviceBytes() };
    this.#timer = setInterval(() => this.#sampleMemory(), MEMORY_SAMPLE_EVERY_MS);
  }

  /** Ends the measurement of CPU time and memory. */
  stop(): void {
    clearInterval(this.#timer);
    this.#sampleMemory();
    const seconds = (performance.now() - this.#start.ms) / 1000;
    this.#cpuPercent = (100 * (this.#cpuSeconds() - this.#start.cpuSeconds)) / seconds;
  }

  /** Returns the figures. The disk writes count until this call, so that the members' files can be flushed first. */
  figures(valueBytes: number): Figures {
    return {
      cpuPercent: this.#cpuPercent,
      anonymousMib: median(this.#memorySamples),
      peakAnonymousMib: Math.max(...this.#memorySamples),
      diskReadMib: Math.round((deviceBytes().read - this.#start.read) / this.#members.length / 1024 ** 2),
      writtenPerByte: (deviceBytes().written - this.#start.written) / this.#members.length / valueBytes,
    };
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  /** Returns NaN if a member has exited. The supervisor reports that failure. */
  #cpuSeconds(): number {
    return this.#members.every(({ isRunning }) => isRunning) ? meanCpuSeconds(this.#members) : Number.NaN;
  }

  #sampleMemory(): void {
    this.#memorySamples.push(this.#pids.reduce((sum, pid) => sum + anonymousMib(pid), 0) / this.#pids.length);
  }
}

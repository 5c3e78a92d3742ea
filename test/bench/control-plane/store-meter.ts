import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { CpuMeter } from "../shared/cpu-meter.ts";
import type { CpuUsage } from "../shared/cpu-usage.ts";
import type { Figures } from "../shared/driver.ts";
import { anonymousMib } from "../shared/peak-memory.ts";
import { median } from "../shared/summary.ts";

const MEMORY_SAMPLE_EVERY_MS = 100;

/** Measures the CPU time of all members together and their mean anonymous memory, from its construction on. */
export class StoreMeter implements Disposable {
  readonly #startMs = performance.now();
  readonly #pids: readonly number[];
  readonly #cpuMeter: CpuMeter;
  readonly #memorySamples: number[] = [];
  readonly #timer: NodeJS.Timeout;

  constructor(members: readonly ClusterMember[]) {
    this.#pids = members.map(({ pid }) => pid);
    this.#cpuMeter = new CpuMeter(members);
    this.#timer = setInterval(() => this.#sampleMemory(), MEMORY_SAMPLE_EVERY_MS);
  }

  /** Returns the figures so far, and each member's CPU time. */
  read(): { readonly figures: Figures; readonly usages: readonly CpuUsage[] } {
    const usages = this.#cpuMeter.read();
    const endAnonymousMib = this.#sampleMemory();
    const figures = {
      seconds: (performance.now() - this.#startMs) / 1000,
      cpuSeconds: usages.reduce((sum, { seconds }) => sum + seconds, 0),
      anonymousMib: median(this.#memorySamples),
      peakAnonymousMib: this.#memorySamples.reduce((peak, mib) => Math.max(peak, mib)),
      endAnonymousMib,
    };
    return { figures, usages };
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #sampleMemory(): number {
    const mib = this.#pids.reduce((sum, pid) => sum + anonymousMib(pid), 0) / this.#pids.length;
    this.#memorySamples.push(mib);
    return mib;
  }
}

import { readFileSync } from "node:fs";
import { TICKS_PER_SECOND } from "#/test/support/processes/process-stats.ts";
import { machinePercent, type Disturbance } from "./disturbance.ts";
import { otherProgramsCpuSeconds, readProcesses } from "./other-programs.ts";
import { SpeedProbe } from "./speed-probe.ts";

const TIMER_EVERY_MS = 100;

/** The machine's counters at one moment. */
export interface MachineCounters {
  readonly seconds: number;
  readonly cores: number;
  readonly stealSeconds: number;
  readonly otherCpuSeconds: number;
}

/** Observes the machine from its construction on. It reads /proc only at both ends, so that it adds little load. */
export class DisturbanceMeter implements Disposable {
  readonly #readCounters: () => MachineCounters;
  readonly #readIdleMs: () => number;
  readonly #start: MachineCounters;
  readonly #timer: NodeJS.Timeout;
  readonly #probe = new SpeedProbe();
  #idleMs: number;
  #stallMs = 0;
  #isProbing = true;

  constructor(readCounters = readMachineCounters, readIdleMs = () => performance.eventLoopUtilization().idle) {
    this.#readCounters = readCounters;
    this.#readIdleMs = readIdleMs;
    this.#start = readCounters();
    this.#idleMs = readIdleMs();
    this.#timer = setInterval(() => {
      this.#recordStall();
      if (this.#isProbing) this.#probe.run();
    }, TIMER_EVERY_MS);
  }

  /** Returns the disturbance so far. */
  read(): Disturbance {
    this.#recordStall();
    const end = this.#readCounters();
    const seconds = end.seconds - this.#start.seconds;
    return {
      stealPercent: machinePercent(end.stealSeconds - this.#start.stealSeconds, seconds, end.cores),
      otherCpuPercent: machinePercent(end.otherCpuSeconds - this.#start.otherCpuSeconds, seconds, end.cores),
      stallMs: this.#stallMs,
      probeMicros: this.#probe.meanMicros,
    };
  }

  /** Suspends the speed probe until `other` resolves, because the machine runs another server meanwhile. */
  async suspendProbe(other: Promise<void>): Promise<void> {
    this.#isProbing = false;
    await other;
    this.#isProbing = true;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  /** Counts only the event loop's idle time, because the harness's own blocking calls delay the timer too. */
  #recordStall(): void {
    const idleMs = this.#readIdleMs();
    this.#stallMs = Math.max(this.#stallMs, idleMs - this.#idleMs - TIMER_EVERY_MS);
    this.#idleMs = idleMs;
  }
}

/** Parses /proc/stat. The cores are counted there too, because it covers the whole machine even in a container. */
export function parseMachineStat(text: string): Pick<MachineCounters, "cores" | "stealSeconds"> {
  return { cores: text.match(/^cpu\d/gm)?.length ?? 1, stealSeconds: Number(text.split(/\s+/)[8]) / TICKS_PER_SECOND };
}

function readMachineCounters(): MachineCounters {
  return {
    ...parseMachineStat(readFileSync("/proc/stat", "utf8")),
    seconds: performance.now() / 1000,
    otherCpuSeconds: otherProgramsCpuSeconds(readProcesses(), process.pid),
  };
}

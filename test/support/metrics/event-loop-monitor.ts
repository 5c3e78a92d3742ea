import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import type { ClusterMember } from "../members/cluster.ts";
import { eventLoopDelay, type EventLoopDelay } from "./event-loop-delay.ts";
import { raisePriority } from "../processes/raise-priority.ts";

/** The limits on a member's event-loop delay, at the 99.9th percentile and at the maximum. */
const MAX_P999_DELAY_MS = 10;
const MAX_DELAY_MS = 50;

/** The result of a measurement: whether the delay was within the limits, and a description. */
export interface DelayReport {
  readonly isWithinLimits: boolean;
  readonly text: string;
}

/**
 * Measures a member's event-loop delay against that of an idle process. When a host takes cores or memory from a
 * virtual machine, the whole machine pauses, sometimes for hundreds of milliseconds. The member may therefore exceed
 * the limits by the delay of the idle process. With `hasHighPriority`, both processes get the highest scheduling
 * priority.
 */
export class EventLoopMonitor {
  readonly #member: ClusterMember;
  readonly #idleProcess: ChildProcess;

  private constructor(member: ClusterMember, idle: ChildProcess) {
    this.#member = member;
    this.#idleProcess = idle;
  }

  static async start(member: ClusterMember, options: { readonly hasHighPriority: boolean }): Promise<EventLoopMonitor> {
    const idle = fork(join(import.meta.dirname, "idle-process.ts"), { stdio: "inherit" });
    const monitor = new EventLoopMonitor(member, idle);
    // Warm up, because the first metrics scrape runs code that is not compiled yet.
    await monitor.begin();
    for (const pid of options.hasHighPriority ? [member.pid, idle.pid] : []) if (pid !== undefined) raisePriority(pid);
    return monitor;
  }

  /** Starts a measurement, and discards all earlier delays. */
  async begin(): Promise<void> {
    await Promise.all([eventLoopDelay(this.#member.clientUrl), this.#idleDelay()]);
  }

  /** Reports the delay since `begin`. */
  async end(): Promise<DelayReport> {
    const [delay, idle] = await Promise.all([eventLoopDelay(this.#member.clientUrl), this.#idleDelay()]);
    const isWithinLimits =
      delay !== undefined &&
      delay.p999Ms <= MAX_P999_DELAY_MS + idle.p999Ms &&
      delay.maxMs <= MAX_DELAY_MS + idle.maxMs;
    const text =
      `delayed by ${formatDelay(delay)}; an idle process on the same machine by ${formatDelay(idle)}; ` +
      `limits ${String(MAX_P999_DELAY_MS)} and ${String(MAX_DELAY_MS)} ms beyond that`;
    return { isWithinLimits, text };
  }

  stop(): void {
    this.#idleProcess.kill("SIGKILL");
  }

  async #idleDelay(): Promise<EventLoopDelay> {
    const reply = once(this.#idleProcess, "message");
    this.#idleProcess.send("how late?");
    const [delay] = (await reply) as [EventLoopDelay];
    return delay;
  }
}

function formatDelay(delay: EventLoopDelay | undefined): string {
  return delay ? `${delay.p999Ms.toFixed(1)} ms (p99.9) and ${delay.maxMs.toFixed(1)} ms (longest)` : "an unknown time";
}

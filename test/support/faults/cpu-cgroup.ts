import { spawn, type ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { MachineChanges } from "./machine-changes.ts";

const V1_FOLDER = "/sys/fs/cgroup/cpu";
const V2_FOLDER = "/sys/fs/cgroup";
/** Kills a cgroup's processes and removes it. That takes several attempts, because a killed process needs time to exit. */
const REMOVE = 'for _ in $(seq 100); do xargs -r kill -KILL < "$0/cgroup.procs"; rmdir "$0" && break; sleep 0.1; done';

/** The CPU time that a cgroup's processes may use together in each period. */
export interface CpuQuota {
  readonly quotaMs: number;
  readonly periodMs: number;
}

/** A CPU limit that the kernel enforces, as in a container. It needs root, and cgroup v1 or v2. */
export class CpuCgroup {
  readonly #isV1 = existsSync(join(V1_FOLDER, "cpu.cfs_quota_us"));
  readonly #folder = join(this.#isV1 ? V1_FOLDER : V2_FOLDER, `kvorum-faults-${randomUUID()}`);
  #busyLoop: ChildProcess | undefined;

  constructor(changes: MachineChanges) {
    if (!this.#isV1) writeFileSync(join(V2_FOLDER, "cgroup.subtree_control"), "+cpu");
    mkdirSync(this.#folder);
    changes.undoWith("sh", "-c", REMOVE, this.#folder);
    // With the highest weight, the processes get their quota at the start of a period, however busy the machine is.
    if (this.#isV1) this.#write("cpu.shares", "262144");
    else this.#write("cpu.weight", "10000");
  }

  /** The number of periods in which the kernel has stopped the processes. */
  get throttledPeriods(): number {
    return Number(/^nr_throttled (\d+)$/m.exec(readFileSync(join(this.#folder, "cpu.stat"), "utf8"))?.[1]);
  }

  /** Moves a process with all its threads into the cgroup. */
  add(pid: number): void {
    this.#write("cgroup.procs", String(pid));
  }

  /**
   * Sets the quota, and starts a busy loop with the lowest priority that uses what the other processes leave of it. The
   * kernel therefore stops them in every period, however fast the machine is.
   */
  throttle({ quotaMs, periodMs }: CpuQuota): void {
    const [quota, period] = [String(quotaMs * 1000), String(periodMs * 1000)];
    if (this.#isV1) {
      this.#write("cpu.cfs_period_us", period);
      this.#write("cpu.cfs_quota_us", quota);
    } else this.#write("cpu.max", `${quota} ${period}`);
    const script = 'echo $$ > "$0/cgroup.procs" && while :; do :; done';
    this.#busyLoop = spawn("chrt", ["--idle", "0", "sh", "-c", script, this.#folder], { stdio: "inherit" });
  }

  /** Ends the busy loop, and lifts the quota. */
  release(): void {
    this.#busyLoop?.kill("SIGKILL");
    if (this.#isV1) this.#write("cpu.cfs_quota_us", "-1");
    else this.#write("cpu.max", "max");
  }

  #write(file: string, text: string): void {
    writeFileSync(join(this.#folder, file), text);
  }
}

import type { Random } from "#/server/lib/base/prng.ts";
import type { Clock, Timer } from "#/server/lib/ports/clock.ts";
import { PeerCallError } from "#/server/lib/ports/peer-call-error.ts";
import type { VirtualTime } from "./virtual-time.ts";

/** One in this many I/O calls is delayed. The others complete without advancing the simulation's time. */
const SLOW_IO_ONE_IN = 6;
const MAX_IO_DELAY_MS = 8;

/** The I/O calls that a frozen file system still completes. */
const READ_OPERATIONS = new Set(["read", "get", "scan", "size", "list", "exists"]);

/** A fault of a process's disk. It affects the calls that write. */
export interface DiskFault {
  readonly lengthMs: number;
  /** The longest delay of a call. Without it, every call waits until the fault ends. */
  readonly maxDelayMs?: number;
  /** Set if the WAL and the store are on different disks, of which one is healthy. */
  readonly sparesWal?: boolean;
  readonly sparesStore?: boolean;
}

/** How a process's clock differs from the simulation's. */
export interface ClockSkew {
  /** The speed of the process's clock relative to the simulation's. */
  readonly rate: number;
  readonly unixOffsetMs: number;
}

export interface ProcessOptions {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly skew: ClockSkew;
  /** Called for every I/O call. Returning true kills the process at that point. */
  readonly diesAt: (operation: string, path: string) => boolean;
}

/** One run of a member's process. Once it is dead, none of its timers fires and none of its I/O calls returns. */
export class SimulatedProcess implements Clock {
  readonly #options: ProcessOptions;
  readonly #startMs: number;
  readonly #death = Promise.withResolvers<never>();
  #isAlive = true;
  #pausedUntilMs = 0;
  #diskFault: (DiskFault & { readonly endMs: number }) | undefined;
  /** The tasks that arrived while the process was paused, in order of arrival. */
  readonly #queuedTasks: (() => void)[] = [];

  constructor(options: ProcessOptions) {
    this.#options = options;
    this.#startMs = options.time.nowMs;
    this.#death.promise.catch(() => undefined);
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  /** The time at which the process started, on the simulation's clock. */
  get startMs(): number {
    return this.#startMs;
  }

  /** A promise that rejects when the process dies, with the error that its connected peers and clients see. */
  get death(): Promise<never> {
    return this.#death.promise;
  }

  /**
   * Pauses the process while time and all other processes continue. This models SIGSTOP, a suspended machine or a long
   * garbage collection.
   */
  pause(lengthMs: number): void {
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#options.time.nowMs + lengthMs);
    this.#drainQueueAfter(lengthMs);
  }

  /** Makes the disk slow, or stalls it, while the process keeps running. */
  impairDisk(fault: DiskFault): void {
    this.#diskFault = { ...fault, endMs: this.#options.time.nowMs + fault.lengthMs };
  }

  /** Ends a pause early. */
  resume(): void {
    this.#pausedUntilMs = this.#options.time.nowMs;
    this.#drainQueueAfter(0);
  }

  get isPaused(): boolean {
    return this.#options.time.nowMs < this.#pausedUntilMs;
  }

  /**
   * Runs a task in this process. During a pause, the task is queued behind the tasks that arrived earlier. A dead
   * process runs no tasks.
   */
  run(task: () => void): void {
    if (this.#mustQueue) this.#queuedTasks.push(task);
    else if (this.#isAlive) task();
  }

  /** Resolves once the process is not paused and has run the tasks queued earlier. */
  waitUntilRunning(): Promise<void> {
    return this.#mustQueue ? new Promise((resolve) => this.run(resolve)) : Promise.resolve();
  }

  get #mustQueue(): boolean {
    return this.isPaused || this.#queuedTasks.length > 0;
  }

  /** Runs the queued tasks one at a time, so that the promises of each task settle before the next one starts. */
  #drainQueueAfter(delayMs: number): void {
    this.#options.time.after(delayMs, () => {
      if (this.isPaused) return;
      const next = this.#queuedTasks.shift();
      if (!next) return;
      if (this.#isAlive) next();
      this.#drainQueueAfter(0);
    });
  }

  kill(): void {
    this.#isAlive = false;
    this.#death.reject(new PeerCallError("connection reset by peer"));
  }

  /**
   * Must be awaited before each I/O call. It occasionally adds a delay, waits for a pause to end, and may kill the
   * process. It never resolves in a dead process.
   */
  async beforeIo(operation: string, path: string): Promise<void> {
    const { time, random, diesAt } = this.#options;
    if (this.#isAlive && random.below(SLOW_IO_ONE_IN) === 0) await time.sleep(random.below(MAX_IO_DELAY_MS));
    const faultDelayMs = this.#faultDelayMs(operation, path);
    if (faultDelayMs > 0) await time.sleep(faultDelayMs);
    if (this.#isAlive && diesAt(operation, path)) this.kill();
    await this.waitUntilRunning();
    if (!this.#isAlive) await new Promise<never>(() => undefined);
  }

  #faultDelayMs(operation: string, path: string): number {
    const { time, random } = this.#options;
    const fault = this.#diskFault;
    if (!fault || fault.endMs <= time.nowMs || READ_OPERATIONS.has(operation)) return 0;
    if (path.includes("/wal") ? fault.sparesWal : fault.sparesStore) return 0;
    return fault.maxDelayMs === undefined ? fault.endMs - time.nowMs : random.below(fault.maxDelayMs);
  }

  monotonicMs(): number {
    return this.#toProcessTime(this.#options.time.nowMs);
  }

  /** Converts a simulation time to this process's monotonic clock. */
  #toProcessTime(timeMs: number): number {
    return 1000 + (timeMs - this.#startMs) * this.#options.skew.rate;
  }

  toMonotonicMs(timeMs: number): number {
    return this.#toProcessTime(timeMs);
  }

  unixMs(): number {
    return Math.floor(1.8e12 + this.#options.skew.unixOffsetMs + this.#options.time.nowMs * this.#options.skew.rate);
  }

  suspendedMs(): number {
    return 0;
  }

  after(delayMs: number, run: () => void): Timer {
    let isCancelled = false;
    const timer = this.#options.time.after(delayMs / this.#options.skew.rate, () => {
      this.run(() => {
        if (!isCancelled) run();
      });
    });
    return {
      cancel: () => {
        isCancelled = true;
        timer.cancel();
      },
    };
  }

  every(periodMs: number, run: () => void): Timer {
    let timer: Timer;
    let isCancelled = false;
    const repeat = (): void => {
      run();
      if (!isCancelled) timer = this.after(periodMs, repeat);
    };
    timer = this.after(periodMs, repeat);
    return {
      cancel: () => {
        isCancelled = true;
        timer.cancel();
      },
    };
  }

  nextIteration(run: () => void): void {
    this.after(0, run);
  }
}

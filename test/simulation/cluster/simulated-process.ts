import type { Random } from "../../../server/base/prng.ts";
import type { Clock, Timer } from "../../../server/ports/clock.ts";
import { PeerCallError } from "../../../server/ports/peer-call-error.ts";
import type { VirtualTime } from "./virtual-time.ts";

/** One call in so many takes a while; the others are done in the same turn. */
const SLOW_ONE_IN = 6;
const MAX_CALL_DELAY_MS = 8;

/** How a process's clock differs from the simulation's. */
export interface ClockSkew {
  /** Its seconds are this much longer or shorter. */
  readonly rate: number;
  readonly unixOffsetMs: number;
}

export interface ProcessOptions {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly skew: ClockSkew;
  /** Asked at every call to a port: true ends the process there and then. */
  readonly diesAt: (operation: string, path: string) => boolean;
}

/** One run of a member: once it is dead none of its timers runs and none of its calls to the world comes back. */
export class SimulatedProcess implements Clock {
  readonly #options: ProcessOptions;
  readonly #startMs: number;
  readonly #death = Promise.withResolvers<never>();
  #isAlive = true;
  #pausedUntilMs = 0;
  /** What came while it stood still, in its order. */
  readonly #queuedTasks: (() => void)[] = [];

  constructor(options: ProcessOptions) {
    this.#options = options;
    this.#startMs = options.time.nowMs;
    this.#death.promise.catch(() => undefined);
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  /** In the simulation's time. */
  get startMs(): number {
    return this.#startMs;
  }

  /** Rejects when the process ends: what those who are connected to it see. */
  get death(): Promise<never> {
    return this.#death.promise;
  }

  /** Nothing of it runs for so long, while time and everybody else go on: SIGSTOP, a paused machine, a long collection. */
  pause(lengthMs: number): void {
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#options.time.nowMs + lengthMs);
    this.#drainQueueAfter(lengthMs);
  }

  /** Its standstill is over. */
  resume(): void {
    this.#pausedUntilMs = this.#options.time.nowMs;
    this.#drainQueueAfter(0);
  }

  get isPaused(): boolean {
    return this.#options.time.nowMs < this.#pausedUntilMs;
  }

  /** Runs something in this process: now, or after its standstill and all else that came meanwhile; never once it is dead. */
  run(task: () => void): void {
    if (this.#mustQueue) this.#queuedTasks.push(task);
    else if (this.#isAlive) task();
  }

  /** Resolves when it runs. */
  waitUntilRunning(): Promise<void> {
    return this.#mustQueue ? new Promise((resolve) => this.run(resolve)) : Promise.resolve();
  }

  get #mustQueue(): boolean {
    return this.isPaused || this.#queuedTasks.length > 0;
  }

  /** What waits happens one by one: the promises of each settle before the next. */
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

  /** To be passed before an effect: does not come back in a dead process, and takes its time now and then. */
  async beforeIo(operation: string, path: string): Promise<void> {
    const { time, random, diesAt } = this.#options;
    if (this.#isAlive && random.below(SLOW_ONE_IN) === 0) await time.sleep(random.below(MAX_CALL_DELAY_MS));
    if (this.#isAlive && diesAt(operation, path)) this.kill();
    await this.waitUntilRunning();
    if (!this.#isAlive) await new Promise<never>(() => undefined);
  }

  monotonicMs(): number {
    return this.#toProcessTime(this.#options.time.nowMs);
  }

  /** A moment of the simulation on this process's monotonic clock. */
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

import { Fifo } from "../base/fifo.ts";
import type { Slices } from "../base/slices.ts";
import type { LoopClock } from "../ports/clock.ts";
import type { BackgroundPace } from "./background-pace.ts";
import { MAX_CANCELLED_WAITERS, type QueueLimits } from "./limits.ts";

/** The request or connection that owns a waiting task. */
export interface Cancellable {
  readonly isCancelled: boolean;
}

/**
 * A task that waits in the queue. A waiter without an owner is stored as a bare callback, which saves an allocation.
 */
type Waiter = (() => void) | { readonly resume: () => void; readonly owner: Cancellable };

/**
 * Spreads work over event-loop iterations. Callers await `next` before each step, and the limits determine how many
 * steps run per iteration.
 */
export class WorkQueue {
  readonly #clock: LoopClock;
  readonly #limits: QueueLimits;
  readonly #waiting: Waiters;
  /** The number of steps that are scheduled and have not run yet. */
  #scheduledSteps = 0;
  #deadlineMs: number | undefined;

  constructor(clock: LoopClock, limits: QueueLimits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#waiting = limits.isFair ? new RoundRobin() : new Fifo<Waiter>();
  }

  /**
   * Resolves when the caller may take its next step, which is never before pending I/O has been handled. Only a fair
   * (round-robin) queue uses `key`.
   */
  next(owner?: Cancellable, key = ""): Promise<void> {
    return new Promise((resume) => {
      this.#waiting.push(owner ? { resume, owner } : resume, key);
      if (this.#scheduledSteps === 0) this.#schedule();
    });
  }

  /** Like `next`, but first takes the pause that `pace` calls for. */
  nextAtPace(pace: BackgroundPace | undefined): Promise<void> {
    return pace?.pause()?.then(() => this.next()) ?? this.next();
  }

  /** Runs sliced work to completion, and waits in this queue between slices. */
  async run<T>(slices: Slices<T>, pace?: BackgroundPace): Promise<T> {
    let step = slices.next();
    for (; step.done !== true; step = slices.next()) await this.nextAtPace(pace);
    return step.value;
  }

  /**
   * Schedules the steps of the next iteration, one callback per step. Callbacks that are scheduled together run in the
   * same iteration, and each resumed waiter runs before the next callback.
   */
  #schedule(): void {
    this.#deadlineMs = undefined;
    this.#scheduledSteps = Math.min(this.#waiting.length, this.#limits.maxWaiters);
    for (let i = 0; i < this.#scheduledSteps; i++) this.#clock.nextIteration(this.#step);
  }

  readonly #step = (): void => {
    if (this.#hasTime()) this.#resumeOne();
    if (--this.#scheduledSteps === 0) this.#schedule();
  };

  #hasTime(): boolean {
    const { timeMs } = this.#limits;
    if (timeMs === undefined) return true;
    const nowMs = this.#clock.monotonicMs();
    this.#deadlineMs ??= nowMs + timeMs;
    return nowMs < this.#deadlineMs;
  }

  #resumeOne(): void {
    for (let cancelled = 0; cancelled < MAX_CANCELLED_WAITERS; cancelled++) {
      const waiter = this.#waiting.take();
      if (typeof waiter !== "object") return waiter?.();
      if (!waiter.owner.isCancelled) return waiter.resume();
      if (!this.#limits.dropsCancelled) waiter.resume();
    }
  }
}

interface Waiters {
  readonly length: number;
  push(waiter: Waiter, key: string): void;
  take(): Waiter | undefined;
}

/** One queue for each key. The keys are served round-robin. */
class RoundRobin implements Waiters {
  length = 0;
  /** The queues in the order in which they will be served. */
  readonly #queues = new Map<string, Fifo<Waiter>>();

  push(waiter: Waiter, key: string): void {
    let queue = this.#queues.get(key);
    if (!queue) this.#queues.set(key, (queue = new Fifo()));
    queue.push(waiter);
    this.length++;
  }

  take(): Waiter | undefined {
    const [first] = this.#queues;
    if (!first) return undefined;
    const [key, queue] = first;
    this.#queues.delete(key);
    if (queue.length > 1) this.#queues.set(key, queue);
    this.length--;
    return queue.take();
  }
}

import { Fifo } from "../base/fifo.ts";
import type { Clock } from "../ports/clock.ts";

/** A waiter that may leave the queue. `grant` is undefined once it has left. */
interface CancellableWaiter {
  grant: (() => void) | undefined;
}

/** A waiter that cannot leave is only its function, which saves an allocation. */
type Waiter = (() => void) | CancellableWaiter;

/** Limits how many asynchronous operations run at a time. The others wait in order of arrival. */
export class Semaphore {
  /** A waiter that leaves stays here as an empty entry, so that leaving and releasing both take constant time. */
  readonly #queue = new Fifo<Waiter>();
  #waiting = 0;
  #free: number;

  constructor(limit: number) {
    this.#free = limit;
  }

  get waiting(): number {
    return this.#waiting;
  }

  /** Runs an operation as soon as a slot is free. */
  async run<T>(operation: () => Promise<T>): Promise<T> {
    if (!this.tryAcquire()) await new Promise<void>((grant) => this.#enqueue(grant));
    try {
      return await operation();
    } finally {
      this.release();
    }
  }

  /** Takes a slot if one is free. */
  tryAcquire(): boolean {
    if (this.#free === 0) return false;
    this.#free--;
    return true;
  }

  /** Waits for a slot. Resolves with false, and without a slot, if the deadline passes first. */
  acquireBy(deadlineMs: number, clock: Clock): Promise<boolean> {
    return this.#acquire((leave) => {
      const timer = clock.after(Math.max(0, deadlineMs - clock.monotonicMs()), leave);
      return () => timer.cancel();
    });
  }

  /** Waits for a slot. Resolves with false, and without a slot, if the signal aborts first. */
  acquireUnless(signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return Promise.resolve(false);
    return this.#acquire((leave) => {
      signal.addEventListener("abort", leave, { once: true });
      return () => signal.removeEventListener("abort", leave);
    });
  }

  /** Passes a slot to the next waiter, or frees it. */
  release(): void {
    for (let next = this.#queue.take(); next; next = this.#queue.take()) {
      const grant = typeof next === "function" ? next : next.grant;
      if (!grant) continue;
      this.#waiting--;
      return grant();
    }
    this.#free++;
  }

  /** `watch` arranges for `leave` to be called, and returns the function that undoes this. */
  #acquire(watch: (leave: () => void) => () => void): Promise<boolean> {
    if (this.tryAcquire()) return Promise.resolve(true);
    return new Promise((resolve) => {
      const waiter: CancellableWaiter = {
        grant: () => {
          unwatch();
          resolve(true);
        },
      };
      this.#enqueue(waiter);
      const unwatch = watch(() => {
        waiter.grant = undefined;
        this.#waiting--;
        resolve(false);
      });
    });
  }

  #enqueue(waiter: Waiter): void {
    this.#queue.push(waiter);
    this.#waiting++;
  }
}

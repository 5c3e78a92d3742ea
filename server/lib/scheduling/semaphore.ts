import { Fifo } from "../base/fifo.ts";
import type { Clock } from "../ports/clock.ts";

/** A waiter that can be canceled. `grant` is undefined once the waiter has been canceled. */
interface CancellableWaiter {
  grant: (() => void) | undefined;
}

/** A waiter that cannot be canceled is stored as a bare callback, which saves an allocation. */
type Waiter = (() => void) | CancellableWaiter;

/** Limits how many asynchronous operations run at a time. The others wait in order of arrival. */
export class Semaphore {
  /**
   * A canceled waiter stays in the queue as an empty entry, so that canceling and releasing both take constant time.
   */
  readonly #queue = new Fifo<Waiter>();
  #waiterCount = 0;
  #freeSlots: number;

  constructor(limit: number) {
    this.#freeSlots = limit;
  }

  get waiting(): number {
    return this.#waiterCount;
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
    if (this.#freeSlots === 0) return false;
    this.#freeSlots--;
    return true;
  }

  /** Waits for a slot. Resolves with false, and without a slot, if the deadline passes first. */
  acquireBy(deadlineMs: number, clock: Clock): Promise<boolean> {
    return this.#acquire((cancel) => {
      const timer = clock.after(Math.max(0, deadlineMs - clock.monotonicMs()), cancel);
      return () => timer.cancel();
    });
  }

  /** Waits for a slot. Resolves with false, and without a slot, if the signal aborts first. */
  acquireUnlessAborted(signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return Promise.resolve(false);
    return this.#acquire((cancel) => {
      signal.addEventListener("abort", cancel, { once: true });
      return () => signal.removeEventListener("abort", cancel);
    });
  }

  /** Passes a slot to the next waiter, or frees it. */
  release(): void {
    for (let next = this.#queue.take(); next; next = this.#queue.take()) {
      const grant = typeof next === "function" ? next : next.grant;
      if (!grant) continue;
      this.#waiterCount--;
      return grant();
    }
    this.#freeSlots++;
  }

  /**
   * Waits for a slot unless the wait is canceled. `subscribe` registers the `cancel` callback, and returns a function
   * that unregisters it.
   */
  #acquire(subscribe: (cancel: () => void) => () => void): Promise<boolean> {
    if (this.tryAcquire()) return Promise.resolve(true);
    return new Promise((resolve) => {
      const waiter: CancellableWaiter = {
        grant: () => {
          unsubscribe();
          resolve(true);
        },
      };
      this.#enqueue(waiter);
      const unsubscribe = subscribe(() => {
        waiter.grant = undefined;
        this.#waiterCount--;
        resolve(false);
      });
    });
  }

  #enqueue(waiter: Waiter): void {
    this.#queue.push(waiter);
    this.#waiterCount++;
  }
}

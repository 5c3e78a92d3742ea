import { DomainError, type Fault } from "../../lib/base/domain-error.ts";
import type { Index } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";

interface Waiter {
  readonly index: Index;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** Tracks the index up to which the state machine has applied the log, and lets callers wait for a later index. */
export class AppliedIndex {
  #index: Index;
  #waiters: Waiter[] = [];

  constructor(index: Index) {
    this.#index = index;
  }

  get value(): Index {
    return this.#index;
  }

  /** Resolves once everything up to `index` is applied. */
  async waitFor(index: Index): Promise<void> {
    if (this.#index >= index) return;
    await new Promise<void>((resolve, reject) => {
      this.#waiters.push({ index, resolve, reject });
    });
  }

  /**
   * Like `waitFor`, but with a timeout. Resolves with true once `index` is applied, or with false if the timeout
   * expires first.
   */
  async waitForWithTimeout(index: Index, timeoutMs: number, clock: Clock): Promise<boolean> {
    if (this.#index >= index) return true;
    return new Promise<boolean>((resolve, reject) => {
      const timer = clock.after(timeoutMs, () => {
        this.#waiters = this.#waiters.filter((candidate) => candidate !== waiter);
        resolve(false);
      });
      const finish = (settle: () => void): void => {
        timer.cancel();
        settle();
      };
      const waiter: Waiter = {
        index,
        resolve: () => finish(() => resolve(true)),
        reject: (error) => finish(() => reject(error)),
      };
      this.#waiters.push(waiter);
    });
  }

  advanceTo(index: Index): void {
    this.#index = index;
    if (this.#waiters.length === 0) return;
    const due = this.#waiters.filter((waiter) => waiter.index <= index);
    if (due.length === 0) return;
    this.#waiters = this.#waiters.filter((waiter) => waiter.index > index);
    for (const waiter of due) waiter.resolve();
  }

  /** Rejects all current waiters with the fault. */
  fail(fault: Fault): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) waiter.reject(new DomainError(fault));
  }
}

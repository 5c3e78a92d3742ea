import type { Clock, Timer } from "#/server/lib/ports/clock.ts";

interface PendingTimer {
  dueMs: number;
  readonly periodMs: number | undefined;
  readonly run: () => void;
}

/** A clock that advances only when the test moves it. Event-loop iterations are real. */
export class ManualClock implements Clock {
  nowMs = 1_000_000;
  readonly #pending = new Set<PendingTimer>();

  monotonicMs(): number {
    return this.nowMs;
  }

  unixMs(): number {
    return this.nowMs;
  }

  suspendedMs(): number {
    return 0;
  }

  after(delayMs: number, run: () => void): Timer {
    return this.#add({ dueMs: this.nowMs + delayMs, periodMs: undefined, run });
  }

  every(periodMs: number, run: () => void): Timer {
    return this.#add({ dueMs: this.nowMs + periodMs, periodMs, run });
  }

  nextIteration(run: () => void): void {
    setImmediate(run);
  }

  /** Advances the clock and runs the timers that become due, in order. */
  advance(ms: number): void {
    const endMs = this.nowMs + ms;
    for (;;) {
      const [next] = [...this.#pending].filter(({ dueMs }) => dueMs <= endMs).toSorted((a, b) => a.dueMs - b.dueMs);
      if (!next) break;
      this.nowMs = Math.max(this.nowMs, next.dueMs);
      if (next.periodMs === undefined) this.#pending.delete(next);
      else next.dueMs += next.periodMs;
      next.run();
    }
    this.nowMs = endMs;
  }

  #add(pending: PendingTimer): Timer {
    this.#pending.add(pending);
    return { cancel: () => this.#pending.delete(pending) };
  }
}

import type { Timer } from "#/server/lib/ports/clock.ts";
import { Heap } from "#/server/lib/base/heap.ts";

interface ScheduledEvent {
  readonly dueMs: number;
  readonly sequence: number;
  readonly run: () => void;
  isCancelled: boolean;
}

/**
 * The simulation's only source of time. Events run in order of their due time, and then in the order in which they were
 * scheduled. All promises settle between two events, so a run depends only on its seed.
 */
export class VirtualTime {
  readonly #queue = new Heap<ScheduledEvent>(
    (a, b) => a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.sequence < b.sequence),
  );
  #sequence = 0;
  #eventCount = 0;
  nowMs = 0;

  /** The number of events that have run. */
  get eventCount(): number {
    return this.#eventCount;
  }

  after(delayMs: number, run: () => void): Timer {
    const event = { dueMs: this.nowMs + delayMs, sequence: this.#sequence++, run, isCancelled: false };
    this.#queue.push(event);
    return {
      cancel: () => {
        event.isCancelled = true;
      },
    };
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.after(delayMs, resolve);
    });
  }

  /** Advances time to `untilMs`. `check` is called after every event and may throw. */
  async run(untilMs: number, check: () => void): Promise<void> {
    await flushMicrotasks();
    for (let next = this.#queue.peek(); next && next.dueMs <= untilMs; next = this.#queue.peek()) {
      this.#queue.pop();
      if (next.isCancelled) continue;
      this.nowMs = next.dueMs;
      this.#eventCount++;
      next.run();
      await flushMicrotasks();
      check();
    }
    this.nowMs = untilMs;
  }
}

/** Waits for the next event-loop iteration, by which time all pending promise jobs have run. */
function flushMicrotasks(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

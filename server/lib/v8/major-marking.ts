import { constants, PerformanceObserver, type PerformanceEntry } from "node:perf_hooks";
import { GCProfiler } from "node:v8";

/**
 * Tracks whether V8 is in the concurrent marking phase of a major garbage collection. Node has no API for this. Node
 * notifies performance observers when marking starts and when the collection ends, but the notifications are delayed
 * until just before the next `setImmediate` callbacks. A GC profiler catches the events in that gap, but is too
 * expensive to run all the time.
 */
export class MajorMarking {
  readonly #observer = new PerformanceObserver((list) => this.#processEntries(list.getEntries()));
  readonly #onCollected: (() => void) | undefined;
  #isMarking = false;

  /** `onCollected` is called shortly after each minor collection. */
  constructor(onCollected?: () => void) {
    this.#onCollected = onCollected;
    this.#observer.observe({ entryTypes: ["gc"] });
  }

  /** Schedules `callback` with `setImmediate`, and passes it whether V8 is marking at the moment of that call. */
  check(callback: (isMarking: boolean) => void): void {
    const profiler = new GCProfiler();
    profiler.start();
    setImmediate(() => {
      this.#processEntries(this.#observer.takeRecords());
      for (const { gcType } of profiler.stop().statistics) {
        if (gcType === "IncrementalMarking") this.#isMarking = true;
        else if (gcType === "MarkSweepCompact") this.#isMarking = false;
      }
      callback(this.#isMarking);
    });
  }

  #processEntries(entries: readonly PerformanceEntry[]): void {
    for (const entry of entries) {
      const kind = gcKind(entry);
      if (kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL) this.#isMarking = true;
      else if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) this.#isMarking = false;
      else if (kind === constants.NODE_PERFORMANCE_GC_MINOR) this.#onCollected?.();
    }
  }
}

/** Returns the kind of collection that a "gc" entry reports: one of Node's `NODE_PERFORMANCE_GC_*` constants. */
export function gcKind(entry: PerformanceEntry): number {
  return (entry as PerformanceEntry & { readonly detail: { readonly kind: number } }).detail.kind;
}

import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";
import { gcKind } from "./major-marking.ts";
import { switchRemovedFlag } from "./removed-flags.ts";

/** V8 starts a major collection once buffers have grown by this much since the last one. */
const TRIGGER_BYTES = 64 * 1024 * 1024;

let hasBufferTrigger = true;

/** Without that trigger, buffers count only against the heap's allowed growth, and may grow by 30% of their own size. */
export function setBufferTrigger(isOn: boolean): void {
  if (isOn !== hasBufferTrigger) switchRemovedFlag("external-memory-accounted-in-global-limit", !isOn);
  hasBufferTrigger = isOn;
}

/**
 * Has V8 collect old buffers if the caller has dropped many bytes of them. An idle process would otherwise keep them.
 * A collection that is under way may already have marked those buffers, so a second one follows the first.
 */
export function collectDropped(bytes: number): void {
  if (bytes < TRIGGER_BYTES) return;
  new PerformanceObserver((list, observer) => {
    if (!list.getEntries().some((entry) => gcKind(entry) === constants.NODE_PERFORMANCE_GC_MAJOR)) return;
    observer.disconnect();
    startCollection();
  }).observe({ entryTypes: ["gc"] });
  startCollection();
}

/**
 * Starts a major collection, unless it would block the event loop. V8 collects at once if buffers have grown by half of
 * the heap's limit, and the dead buffers and the trigger's own can add up to twice `TRIGGER_BYTES`.
 */
export function tryStartCollection(): boolean {
  const isIncremental = getHeapStatistics().heap_size_limit >= 4 * TRIGGER_BYTES;
  if (isIncremental) startCollection();
  return isIncremental;
}

/**
 * Starts an incremental major collection. `gc` would block the event loop for the whole collection, so this function
 * allocates a buffer that passes V8's trigger instead. The buffer's pages are never touched, so they take no memory.
 */
function startCollection(): void {
  setBufferTrigger(true);
  Buffer.allocUnsafeSlow(TRIGGER_BYTES + 1024 * 1024);
}

import { flushCompileCache } from "node:module";
import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { after } from "../../timers/after.ts";
import { hasMemoryLimit, machineMemoryBytes } from "../machine-memory.ts";
import { gcKind } from "./major-marking.ts";
import { collectNearLimit } from "./memory-pressure.ts";

/** How much the old generation may grow before it is collected: V8's own choice takes a third more memory, for no less CPU. */
const HEAP_GROWING_PERCENT = 60;
/** Buffers beyond so many bytes */
const BUFFER_THRESHOLD_BYTES = 64 * 1024 * 1024;
/** may grow by this part, too. */
const BUFFER_GROWTH = 1 / 8;
const POLL_INTERVAL_MS = 2000;
/** Two full collections within this time mean that a bulk load is running. */
const BULK_GAP_MS = 500;
/** For this long afterwards, more may be allocated between two of them: a share of the memory, up to a maximum. */
const BULK_MS = 10_000;
const BULK_MEMORY_SHARE = 1 / 16;
const MAX_BULK_BYTES = 64 * 1024 * 1024;

/**
 * Tunes V8's garbage collector for a server, including the threads that start afterwards. Call it once the program is
 * loaded. The flags are set at run time because, with any of them on its command line, Node cannot use the precompiled
 * code of its own modules and compiles them at every start. V8 rereads the flags at each collection.
 */
export function tuneCollector(): void {
  // Compiled code is good only under the flags that it was saved with: those of the next start.
  flushCompileCache();
  startAdjustingHeapGrowth();
  // V8 would make objects old from the start where many happened to be alive at one collection. A row of a scan then keeps its buffers until
  // the next full one, which stops the loop for 50 ms to free them.
  setFlagsFromString("--no-allocation-site-pretenuring");
  // For `young-collection`. Only contexts that are made afterwards have the function.
  setFlagsFromString("--expose-gc");
  globalThis.gc ??= runInNewContext("gc") as NodeJS.GCFunction;
  if (hasMemoryLimit()) collectNearLimit(machineMemoryBytes(), globalThis.gc);
}

/**
 * How much may be allocated between two full collections, in percent of the heap. V8 counts new buffers against that, but leaves those that
 * there are out of it. Index and log are in buffers: a member with a small heap and a gigabyte of them would collect seven times a second.
 * So would one that receives tens of megabytes a second, unless it is allowed `bulkBytes`.
 */
export function growingPercent(heapBytes: number, bufferBytes: number, bulkBytes = 0): number {
  const extraBytes = Math.max(bulkBytes, (bufferBytes - BUFFER_THRESHOLD_BYTES) * BUFFER_GROWTH);
  const factor = 1 + (100 * extraBytes) / heapBytes / HEAP_GROWING_PERCENT;
  // In few steps: Node keeps the compiled code of threads apart for each value.
  return HEAP_GROWING_PERCENT * 2 ** Math.round(Math.log2(factor));
}

/** Keeps V8's growing percent in step with the size of the buffers and with the load. */
function startAdjustingHeapGrowth(): void {
  const bulkBytes = Math.min(machineMemoryBytes() * BULK_MEMORY_SHARE, MAX_BULK_BYTES);
  let [current, lastMajorMs, bulkUntilMs] = [0, -Infinity, 0];
  const adjust = (): void => {
    const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    const percent = growingPercent(heapBytes, bufferBytes, performance.now() < bulkUntilMs ? bulkBytes : 0);
    if (percent !== current) setFlagsFromString(`--heap-growing-percent=${String(percent)}`);
    current = percent;
  };
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      if (gcKind(entry) !== constants.NODE_PERFORMANCE_GC_MAJOR) continue;
      if (entry.startTime - lastMajorMs < BULK_GAP_MS) bulkUntilMs = entry.startTime + BULK_MS;
      lastMajorMs = entry.startTime;
      adjust();
    }
  }).observe({ entryTypes: ["gc"] });
  const poll = (): void => {
    adjust();
    after(POLL_INTERVAL_MS, poll, { keepsAlive: false });
  };
  poll();
}

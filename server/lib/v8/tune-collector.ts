import { flushCompileCache } from "node:module";
import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { after } from "../timers/after.ts";
import { hasMemoryLimit, machineMemoryBytes } from "../system/machine-memory.ts";
import { fitHeapToMemory } from "./fit-heap.ts";
import { setBufferTrigger } from "./major-collection.ts";
import { gcKind } from "./major-marking.ts";
import { collectNearLimit } from "./memory-pressure.ts";
import { processMemoryRelease } from "./memory-release.ts";
import { makeGlobalsPlain } from "./plain-globals.ts";
import { switchRemovedFlag } from "./removed-flags.ts";

/**
 * How much the old generation may grow before it is collected. V8's default uses a third more memory and saves no CPU
 * time.
 */
const HEAP_GROWING_PERCENT = 60;
/** Buffer memory above this threshold increases the allowed growth. */
const BUFFER_THRESHOLD_BYTES = 64 * 1024 * 1024;
/** The fraction of the buffer memory above the threshold that is added to the allowed growth. */
const BUFFER_GROWTH_SHARE = 1 / 8;
const POLL_INTERVAL_MS = 2000;
/**
 * Two full collections within this time mean that the member is busy. Each slows requests for about 50 ms, so more
 * frequent ones would determine the p99.
 */
const BUSY_GAP_MS = 5000;
/**
 * How long the allowed growth stays raised after that. During that time, the process may allocate an
 * additional `BUSY_MEMORY_SHARE` of its memory, up to `MAX_BUSY_BYTES`, between two full collections.
 */
const BUSY_DURATION_MS = 60_000;
const BUSY_MEMORY_SHARE = 1 / 16;
const MAX_BUSY_BYTES = 96 * 1024 * 1024;
/**
 * Full collections that follow each other within this time mean that large values are passing through. V8 starts one for every 64 MiB of
 * buffers, which then takes a third of the CPU time. A member with memory for `MAX_BUSY_BYTES` turns that trigger off.
 */
const STREAMING_GAP_MS = 1500;
/**
 * It takes this many such gaps in a row. That is about 400 MB of values, because each is copied several times. glibc keeps
 * the additional memory for good, and a short burst is not worth that.
 */
const STREAMING_GAPS = 20;

/**
 * Tunes V8's garbage collector for a server, including the threads that start afterwards. Call it once the program is
 * loaded.
 *
 * The flags are set at run time, which works because V8 rereads them at each collection. If any of them were on the
 * command line, Node could not use the precompiled code of its own modules, and would compile them at every start.
 */
export function tuneCollector(): void {
  fitHeapToMemory();
  // Cached code is valid only under the flags that it was saved with. Save it before they change, so that it matches
  // the flags of the next start.
  flushCompileCache();
  makeGlobalsPlain();
  startAdjustingHeapGrowth();
  // With pretenuring, V8 allocates objects directly in the old generation if many from the same site survived one
  // collection. The rows of a scan would then keep their buffers until the next full collection, which blocks the event
  // loop for 50 ms to free them.
  switchRemovedFlag("allocation-site-pretenuring", false);
  // A lightly loaded member often has no request in progress during a full collection. By default, V8 then soon frees the
  // hidden classes of a request's objects, and must compile the request path again.
  setFlagsFromString("--retain-maps-for-n-gc=1000");
  // `young-collection` needs the `gc` function. It exists only in contexts that are created after this flag is set.
  setFlagsFromString("--expose-gc");
  globalThis.gc ??= runInNewContext("gc") as NodeJS.GCFunction;
  if (hasMemoryLimit()) collectNearLimit(machineMemoryBytes(), globalThis.gc);
}

/**
 * Returns how much may be allocated between two full collections, as a percentage of the heap.
 *
 * V8 counts new buffers against this allowance, but does not include existing buffers when it computes the allowance.
 * The key index and the Raft log are stored in buffers, so a member with a small heap and a gigabyte of buffers would
 * collect seven times a second. A member that receives megabytes a second has the same problem, so `busyBytes`
 * raises the allowance while the member is busy.
 */
export function growingPercent(heapBytes: number, bufferBytes: number, busyBytes = 0): number {
  const extraBytes = Math.max(busyBytes, (bufferBytes - BUFFER_THRESHOLD_BYTES) * BUFFER_GROWTH_SHARE);
  const factor = 1 + (100 * extraBytes) / heapBytes / HEAP_GROWING_PERCENT;
  // Round to a few distinct values, because Node keeps a separate compile cache for worker threads for each value of
  // the flag.
  return HEAP_GROWING_PERCENT * 2 ** Math.round(Math.log2(factor));
}

/** Decides from the times of full collections whether large values are passing through. */
export class StreamingDetector {
  #closeGaps = 0;
  #untilMs = 0;

  isStreaming(nowMs: number): boolean {
    return nowMs < this.#untilMs;
  }

  /** Records a full collection that came `gapMs` after the last. */
  onCollection(nowMs: number, gapMs: number): void {
    this.#closeGaps = gapMs < STREAMING_GAP_MS ? this.#closeGaps + 1 : 0;
    if (this.#closeGaps >= STREAMING_GAPS || this.isStreaming(nowMs)) this.#untilMs = nowMs + BUSY_GAP_MS;
  }
}

/** Keeps adjusting V8's `--heap-growing-percent` to the size of the buffers and to the load, and releases memory. */
function startAdjustingHeapGrowth(): void {
  const busyBytes = Math.min(machineMemoryBytes() * BUSY_MEMORY_SHARE, MAX_BUSY_BYTES);
  let [currentPercent, lastMajorMs, busyUntilMs] = [0, -Infinity, 0];
  const streaming = new StreamingDetector();
  const release = processMemoryRelease();
  let lastLoopTimes = performance.eventLoopUtilization();
  const adjust = (): void => {
    const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    const percent = growingPercent(heapBytes, bufferBytes, performance.now() < busyUntilMs ? busyBytes : 0);
    if (percent !== currentPercent) setFlagsFromString(`--heap-growing-percent=${String(percent)}`);
    currentPercent = percent;
    setBufferTrigger(busyBytes < MAX_BUSY_BYTES || !streaming.isStreaming(performance.now()));
  };
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      if (gcKind(entry) !== constants.NODE_PERFORMANCE_GC_MAJOR) continue;
      if (entry.startTime - lastMajorMs < BUSY_GAP_MS) busyUntilMs = entry.startTime + BUSY_DURATION_MS;
      streaming.onCollection(entry.startTime, entry.startTime - lastMajorMs);
      lastMajorMs = entry.startTime;
      release.onCollected();
      adjust();
    }
  }).observe({ entryTypes: ["gc"] });
  const poll = (): void => {
    adjust();
    const loopTimes = performance.eventLoopUtilization();
    release.poll(performance.now(), performance.eventLoopUtilization(loopTimes, lastLoopTimes).utilization);
    lastLoopTimes = loopTimes;
    after(POLL_INTERVAL_MS, poll, { isRough: true });
  };
  poll();
}

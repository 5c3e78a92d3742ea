import { flushCompileCache } from "node:module";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { after } from "../../timers/after.ts";

/** How much the old generation may grow before it is collected: V8's own choice takes a third more memory, for no less CPU. */
const HEAP_GROWING_PERCENT = 60;
/** Buffers beyond so many bytes */
const FEW_BUFFER_BYTES = 64 * 1024 * 1024;
/** may grow by this part, too. */
const BUFFER_GROWTH = 1 / 8;
const LOOK_MS = 2000;

/**
 * Tunes V8's garbage collector for a server, including the threads that start afterwards. Call it once the program is
 * loaded. The flags are set at run time because, with any of them on its command line, Node cannot use the precompiled
 * code of its own modules and compiles them at every start. V8 rereads the flags at each collection.
 */
export function tuneCollector(): void {
  // Compiled code is good only under the flags that it was saved with: those of the next start.
  flushCompileCache();
  followMemory(undefined);
  // V8 would make objects old from the start where many happened to be alive at one collection. A row of a scan then keeps its buffers until
  // the next full one, which stops the loop for 50 ms to free them.
  setFlagsFromString("--no-allocation-site-pretenuring");
  // For `young-collection`. Only contexts that are made afterwards have the function.
  setFlagsFromString("--expose-gc");
  globalThis.gc ??= runInNewContext("gc") as NodeJS.GCFunction;
}

/**
 * How much may be allocated between two full collections, in percent of the heap. V8 counts new buffers against that, but leaves those that
 * there are out of it. Index and log are in buffers: a member with a small heap and a gigabyte of them would collect seven times a second.
 */
export function growingPercent(heapBytes: number, bufferBytes: number): number {
  const moreBytes = Math.max(0, bufferBytes - FEW_BUFFER_BYTES) * BUFFER_GROWTH;
  const factor = 1 + (100 * moreBytes) / heapBytes / HEAP_GROWING_PERCENT;
  // In few steps: Node keeps the compiled code of threads apart for each value.
  return HEAP_GROWING_PERCENT * 2 ** Math.round(Math.log2(factor));
}

function followMemory(before: number | undefined): void {
  const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
  const percent = growingPercent(heapBytes, bufferBytes);
  if (percent !== before) setFlagsFromString(`--heap-growing-percent=${String(percent)}`);
  after(LOOK_MS, () => followMemory(percent), { keepsAlive: false });
}

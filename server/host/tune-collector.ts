import { flushCompileCache } from "node:module";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** How much the old generation may grow before it is collected: V8's own choice takes a third more memory, for no less CPU. */
const HEAP_GROWING_PERCENT = 60;

/**
 * Sets up V8's garbage collector for a server, and for the threads that it starts from now on. To be called once the program is loaded:
 * with any of these flags on its command line Node cannot use the compiled form of its own modules, and compiles them at each start.
 * V8 reads them anew at each collection.
 */
export function tuneCollector(): void {
  // Compiled code is good only under the flags that it was saved with: those of the next start.
  flushCompileCache();
  setFlagsFromString(`--heap-growing-percent=${String(HEAP_GROWING_PERCENT)}`);
  // V8 would make objects old from the start where many happened to be alive at one collection. A row of a scan then keeps its buffers until
  // the next full one, which stops the loop for 50 ms to free them.
  setFlagsFromString("--no-allocation-site-pretenuring");
  // For `young-collection`. Only contexts that are made afterwards have the function.
  setFlagsFromString("--expose-gc");
  globalThis.gc ??= runInNewContext("gc") as NodeJS.GCFunction;
}

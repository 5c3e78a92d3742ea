/**
 * Preloaded into a server. After SIGUSR2, the main thread allocates garbage until V8 runs a major collection on its
 * own.
 */
import { constants } from "node:perf_hooks";
import { isMainThread } from "node:worker_threads";

if (isMainThread) process.on("SIGUSR2", provokeCollection);

function provokeCollection() {
  // The buffers are retained so that they reach the old generation. They are never written to, so they use no physical
  // memory.
  const garbage = [];
  const timer = setInterval(() => garbage.push(new ArrayBuffer(1024 * 1024)), 5);
  const observer = new PerformanceObserver((list) => {
    if (!list.getEntries().some(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR)) return;
    clearInterval(timer);
    observer.disconnect();
    process.stderr.write("a major collection has ended\n");
  });
  observer.observe({ entryTypes: ["gc"] });
}

/** Loaded before a server: from SIGUSR2 on its first thread makes garbage, until V8 has done a major collection in its own way. */
import { constants } from "node:perf_hooks";
import { isMainThread } from "node:worker_threads";

if (isMainThread) process.on("SIGUSR2", provokeCollection);

function provokeCollection() {
  // Kept, so that it gets old. Nobody writes to it, so it takes no memory.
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

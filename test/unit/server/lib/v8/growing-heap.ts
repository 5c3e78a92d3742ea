import { constants } from "node:perf_hooks";
import { setImmediate as nextIteration } from "node:timers/promises";
import { GCProfiler } from "node:v8";
import { must } from "#/server/lib/base/assert.ts";
import { collectYoungAfter } from "#/server/lib/v8/young-collection.ts";

/*
 * Grows the heap through five full garbage collections while it requests collections of the young generation. Prints
 * the type of collection that each request caused.
 */

const collect = must(globalThis.gc);
const collectionTypes: string[] = [];
globalThis.gc = (() => {
  const profiler = new GCProfiler();
  profiler.start();
  collect({ type: "minor" });
  collectionTypes.push(profiler.stop().statistics[0]?.gcType ?? "nothing");
}) as NodeJS.GCFunction;

let fullCollections = 0;
new PerformanceObserver((list) => {
  const kinds = list.getEntries().map((entry) => (entry as unknown as { detail: { kind: number } }).detail.kind);
  fullCollections += kinds.filter((kind) => kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
}).observe({ entryTypes: ["gc"] });

const retained: object[] = [];
const isDone = (): boolean => fullCollections >= 5;
while (!isDone()) {
  collectYoungAfter(2 * 1024 * 1024);
  for (let i = 0; i < 5000; i++) retained.push({ i });
  if (retained.length > 1_000_000) retained.length = 0;
  await nextIteration();
}
console.log(JSON.stringify(collectionTypes));

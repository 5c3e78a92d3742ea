import { availableParallelism } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { Registry } from "@prometheus-io/client";
import { collectGcPauses } from "./gc-pauses.ts";
import { registerCallbackMetric } from "./callback-metric.ts";
import { processMemory, type ProcessMemory } from "./process-memory.ts";

/** The statistics that are read from Node at each scrape. */
interface RuntimeStats {
  readonly heap: ReturnType<typeof getHeapStatistics>;
  readonly memory: ProcessMemory;
  readonly handles: number;
}

type MetricDefinition = readonly [name: string, help: string, read: (stats: RuntimeStats) => number];

const zero = (): number => 0;
const NO_EQUIVALENT_HELP = "Always 0, because Node.js has no equivalent.";

const MEMORY_GAUGES: readonly MetricDefinition[] = [
  ["alloc_bytes", "Bytes in use in V8's heap and in buffers.", ({ memory }) => memory.heapUsed + memory.external],
  ["buck_hash_sys_bytes", NO_EQUIVALENT_HELP, zero],
  ["gc_sys_bytes", "Bytes that V8 has allocated outside its heap.", ({ heap }) => heap.malloced_memory],
  ["heap_alloc_bytes", "Bytes of V8's heap in use.", ({ memory }) => memory.heapUsed],
  ["heap_idle_bytes", "Bytes of V8's heap not in use.", ({ memory }) => memory.heapTotal - memory.heapUsed],
  ["heap_inuse_bytes", "Bytes of V8's heap in use.", ({ memory }) => memory.heapUsed],
  ["heap_objects", "Always 0, because V8 does not count its objects.", zero],
  ["heap_released_bytes", NO_EQUIVALENT_HELP, zero],
  ["heap_sys_bytes", "Total size of V8's heap in bytes.", ({ memory }) => memory.heapTotal],
  ["mcache_inuse_bytes", NO_EQUIVALENT_HELP, zero],
  ["mcache_sys_bytes", NO_EQUIVALENT_HELP, zero],
  ["mspan_inuse_bytes", NO_EQUIVALENT_HELP, zero],
  ["mspan_sys_bytes", NO_EQUIVALENT_HELP, zero],
  ["next_gc_bytes", "Size limit of V8's heap in bytes.", ({ heap }) => heap.heap_size_limit],
  ["other_sys_bytes", "Bytes of buffers outside V8's heap.", ({ memory }) => memory.external],
  ["stack_inuse_bytes", NO_EQUIVALENT_HELP, zero],
  ["stack_sys_bytes", NO_EQUIVALENT_HELP, zero],
  ["sys_bytes", "Resident memory of this process in bytes.", ({ memory }) => memory.rss],
];
const MEMORY_COUNTERS: readonly MetricDefinition[] = [
  ["alloc_bytes_total", "Always 0, because V8 does not count allocations.", zero],
  ["frees_total", "Always 0, because V8 does not count frees.", zero],
  ["mallocs_total", "Always 0, because V8 does not count allocations.", zero],
];
const RUNTIME_GAUGES: readonly MetricDefinition[] = [
  ["gc_gogc_percent", NO_EQUIVALENT_HELP, zero],
  ["gc_gomemlimit_bytes", "Size limit of V8's heap in bytes.", ({ heap }) => heap.heap_size_limit],
  [
    "goroutines",
    "Number of sockets, timers, requests and other resources that the event loop waits for.",
    ({ handles }) => handles,
  ],
  ["sched_gomaxprocs_threads", "Number of processors that this process may use.", () => availableParallelism()],
  ["threads", "Always 1, for the event loop. The threads of V8 and libuv are not counted.", () => 1],
];

/**
 * Exports Go's memory and scheduler metrics with Node's closest equivalents, because dashboards and alerts for etcd
 * expect them. A metric without an equivalent is 0, and its help text explains that.
 */
export function collectGoMetrics(registry: Registry): void {
  const { lastUnixSeconds } = collectGcPauses(registry);
  const gauges = [...MEMORY_GAUGES.map(prefixed("go_memstats_")), ...RUNTIME_GAUGES.map(prefixed("go_"))];
  for (const [name, help, read] of gauges) register(registry, name, help, "gauge", () => read(readRuntimeStats()));
  for (const [name, help, read] of MEMORY_COUNTERS.map(prefixed("go_memstats_")))
    register(registry, name, help, "counter", () => read(readRuntimeStats()));
  const lastHelp = "Unix time of the last garbage collection.";
  register(registry, "go_memstats_last_gc_time_seconds", lastHelp, "gauge", lastUnixSeconds);
  registerCallbackMetric(registry, {
    name: "go_info",
    help: "The server's runtime, which is Node.js instead of Go.",
    type: "gauge",
    read: () => [{ labels: { version: `node ${process.version}` }, value: 1 }],
  });
}

function register(registry: Registry, name: string, help: string, type: "gauge" | "counter", read: () => number): void {
  registerCallbackMetric(registry, { name, help, type, read: () => [{ labels: {}, value: read() }] });
}

function prefixed(prefix: string): (definition: MetricDefinition) => MetricDefinition {
  return ([name, help, read]) => [`${prefix}${name}`, help, read];
}

let cachedStats: RuntimeStats | undefined;

/** Reads the statistics and caches them for this event-loop iteration, because a scrape awaits each metric separately. */
function readRuntimeStats(): RuntimeStats {
  if (cachedStats) return cachedStats;
  setImmediate(() => {
    cachedStats = undefined;
  });
  return (cachedStats = {
    heap: getHeapStatistics(),
    memory: processMemory(),
    handles: process.getActiveResourcesInfo().length,
  });
}

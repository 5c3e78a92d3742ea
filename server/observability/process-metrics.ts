import { readFileSync } from "node:fs";
import { collectDefaultMetrics, type Registry } from "@prometheus-io/client";
import { registerCallbackMetric, toSamples, type Sample } from "./callback-metric.ts";
import { droppedLogLines } from "./log-queue.ts";

/**
 * An interval so long that the library's two timers that sample the event loop effectively never fire. By default, they
 * wake an idle process 110 times a second.
 */
const MAX_TIMER_MS = 2 ** 31 - 1;
/** The metrics that depend on those timers. `event-loop-delay` provides the statistics of the lag instead. */
const SAMPLED_METRICS = [
  ...["min", "max", "mean", "stddev", "p50", "p90", "p99"].map((name) => `nodejs_eventloop_lag_${name}_seconds`),
  "nodejs_eventloop_utilization_summary",
  "nodejs_eventloop_utilization_histogram",
];

/** The metrics of Go's collector that the library lacks. As there, the bytes are those of the whole network namespace. */
const PROC_METRICS = [
  [
    "process_network_receive_bytes_total",
    "counter",
    "Bytes received in this process's network namespace.",
    () => ipCounter("InOctets"),
  ],
  [
    "process_network_transmit_bytes_total",
    "counter",
    "Bytes sent in this process's network namespace.",
    () => ipCounter("OutOctets"),
  ],
  ["process_virtual_memory_max_bytes", "gauge", "The limit of this process's address space.", addressSpaceLimit],
] as const;

/** Exports the CPU time, memory, heap and garbage collection metrics of this process (process_*, nodejs_*), and its dropped log lines. */
export function collectProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({
    register: registry,
    eventLoopMonitoringPrecision: MAX_TIMER_MS,
    eventLoopUtilizationTimeout: MAX_TIMER_MS,
  });
  for (const name of SAMPLED_METRICS) registry.removeSingleMetric(name);
  for (const [name, type, help, readValue] of process.platform === "linux" ? PROC_METRICS : []) {
    const read = (): readonly Sample[] => [{ value: readValue() }].filter(({ value }) => !Number.isNaN(value));
    registerCallbackMetric(registry, { name, help, type, read });
  }
  registerCallbackMetric(registry, {
    name: "kvorum_log_dropped_lines_total",
    help: "The total number of log lines that were dropped, because their output was too slow or failed.",
    type: "counter",
    read: () => toSamples(droppedLogLines()),
  });
}

/** The file has a line of names and then a line of values. Returns NaN if the system lacks the counter. */
function ipCounter(name: string): number {
  const [names = [], values = []] = (readProc("net/netstat").match(/^IpExt: .*/gm) ?? []).map((line) =>
    line.split(" "),
  );
  return Number(values[names.indexOf(name)]);
}

/** Without a limit, Go reports the largest 64-bit number. */
function addressSpaceLimit(): number {
  const limit = /^Max address space +(\S+)/m.exec(readProc("limits"))?.[1];
  return limit === "unlimited" ? 2 ** 64 : Number(limit);
}

function readProc(file: string): string {
  try {
    return readFileSync(`/proc/self/${file}`, "latin1");
  } catch {
    return "";
  }
}

import { collectDefaultMetrics, type Registry } from "@prometheus-io/client";
import { registerCallbackMetric, toSamples } from "./callback-metric.ts";
import { droppedLogLines } from "../logs/log-queue.ts";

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

/** Exports the CPU time, memory, heap and garbage collection metrics of this process (process_*, nodejs_*), and its dropped log lines. */
export function collectProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({
    register: registry,
    eventLoopMonitoringPrecision: MAX_TIMER_MS,
    eventLoopUtilizationTimeout: MAX_TIMER_MS,
  });
  for (const name of SAMPLED_METRICS) registry.removeSingleMetric(name);
  registerCallbackMetric(registry, {
    name: "kvorum_log_dropped_lines_total",
    help: "The total number of log lines that were dropped, because their output was too slow or failed.",
    type: "counter",
    read: () => toSamples(droppedLogLines()),
  });
}

import { collectDefaultMetrics, type Registry } from "prom-client";
import { registerCallbackMetric, toSamples } from "./callback-metric.ts";
import { droppedLogLines } from "./log-queue.ts";

/**
 * An interval so long that prom-client's event-loop sampling timer effectively never fires. By default, that timer
 * wakes an idle process 100 times a second.
 */
const MAX_TIMER_MS = 2 ** 31 - 1;
/** The statistics that depend on that timer. `event-loop-delay` provides them instead. */
const LAG_STATISTICS = ["min", "max", "mean", "stddev", "p50", "p90", "p99"];

/** Exports the CPU time, memory, heap and garbage collection metrics of this process (process_*, nodejs_*), and its dropped log lines. */
export function collectProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: MAX_TIMER_MS });
  for (const statistic of LAG_STATISTICS) registry.removeSingleMetric(`nodejs_eventloop_lag_${statistic}_seconds`);
  registerCallbackMetric(registry, {
    name: "kvorum_log_dropped_lines_total",
    help: "The total number of log lines that were dropped, because their output was too slow or failed.",
    type: "counter",
    read: () => toSamples(droppedLogLines()),
  });
}

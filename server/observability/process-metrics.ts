import { collectDefaultMetrics, type Registry } from "prom-client";

/** So that it never fires: the timer with which prom-client looks for delays wakes an idle process 100 times a second. */
const MAX_TIMER_MS = 2 ** 31 - 1;
/** What would come from that timer. `event-loop-delay` provides these instead. */
const LAG_STATISTICS = ["min", "max", "mean", "stddev", "p50", "p90", "p99"];

/** CPU time, memory, heap and garbage collection of this process (process_*, nodejs_*). */
export function collectProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: MAX_TIMER_MS });
  for (const statistic of LAG_STATISTICS) registry.removeSingleMetric(`nodejs_eventloop_lag_${statistic}_seconds`);
}

import { collectDefaultMetrics, type Registry } from "prom-client";

/** So that it never fires: the timer with which prom-client looks for delays wakes an idle process 100 times a second. */
const DELAY_LOOK_MS = 2 ** 31 - 1;
/** What would come from that timer. `event-loop-delay` provides these instead. */
const TIMED = ["min", "max", "mean", "stddev", "p50", "p90", "p99"];

/** CPU time, memory, heap and garbage collection of this process (process_*, nodejs_*). */
export function collectProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: DELAY_LOOK_MS });
  for (const part of TIMED) registry.removeSingleMetric(`nodejs_eventloop_lag_${part}_seconds`);
}

import type { Metrics } from "../../../lib/ports/metrics.ts";

/**
 * Registers the counter of requests, streams and connections that failed because of a bug. It should stay at zero, so
 * any increase is worth an alert.
 */
export function registerBugMetrics(guard: { readonly bugs: number }, metrics: Metrics): void {
  metrics.counterFunc(
    "kvorum_bugs_total",
    "The total number of requests, streams and connections that were aborted because of a bug.",
    () => guard.bugs,
  );
}

import type { Metrics } from "../../ports/metrics.ts";

/** Bugs that have ended the work for a client. There should be none: an alert on this tells of them. */
export function registerBugMetrics(guard: { readonly bugs: number }, metrics: Metrics): void {
  metrics.counterOf(
    "kvorum_bugs_total",
    "The total number of requests, streams and connections that a bug has ended.",
    () => guard.bugs,
  );
}

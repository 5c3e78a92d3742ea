import { monitorEventLoopDelay, type Histogram } from "node:perf_hooks";
import type { Metrics } from "../ports/metrics.ts";

/** The quantile is that of moments so far apart, not of turns: a busy loop's many short ones would hide a long one. */
const MOMENT_MS = 5;
const LATE_SHARE = 0.001;
const NANOSECONDS = 1e9;

/** The metrics `nodejs_eventloop_lag_*_seconds`, which Node dashboards expect under prom-client's names. */
const LAG: Readonly<Record<string, { readonly help: string; readonly read: (delays: Histogram) => number }>> = {
  min: { help: "minimum", read: (delays) => delays.min },
  max: { help: "maximum", read: (delays) => delays.max },
  mean: { help: "mean", read: (delays) => delays.mean },
  stddev: { help: "standard deviation", read: (delays) => delays.stddev },
  p50: { help: "50th percentile", read: (delays) => delays.percentile(50) },
  p90: { help: "90th percentile", read: (delays) => delays.percentile(90) },
  p99: { help: "99th percentile", read: (delays) => delays.percentile(99) },
};

/**
 * How late the event loop was since the last scrape: what holds it delays heartbeats and answers. Node
 * measures each turn as it ends; a timer that looks would be most of what an idle member does.
 */
export function observeEventLoopDelay(metrics: Pick<Metrics, "gaugeOf">): void {
  const turns = monitorEventLoopDelay({ samplePerIteration: true });
  turns.enable();
  const lag = new Map<string, number>();
  let sinceMs = performance.now();
  metrics.gaugeOf(
    "kvorum_event_loop_delay_seconds",
    "Event-loop delay since the last scrape, by quantile. Quantile 1 is the maximum.",
    () => {
      const lateTurns = ((performance.now() - sinceMs) / MOMENT_MS) * LATE_SHARE;
      const latePercent = Math.min(99, (lateTurns / Math.max(1, turns.count)) * 100);
      const values = [
        { labels: { quantile: "0.999" }, value: turns.percentile(100 - latePercent) / NANOSECONDS },
        { labels: { quantile: "1" }, value: turns.max / NANOSECONDS },
      ];
      for (const [part, { read }] of Object.entries(LAG))
        lag.set(part, turns.count > 0 ? read(turns) / NANOSECONDS : 0);
      turns.reset();
      sinceMs = performance.now();
      return values;
    },
  );
  // A scrape reads metrics in the order of their registration, so these cover the same interval as the one above.
  for (const [part, { help }] of Object.entries(LAG)) {
    const text = `The ${help} of the event-loop delay since the last scrape, sampled once per iteration.`;
    metrics.gaugeOf(`nodejs_eventloop_lag_${part}_seconds`, text, () => lag.get(part) ?? 0);
  }
}

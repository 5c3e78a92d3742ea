import { monitorEventLoopDelay, type Histogram } from "node:perf_hooks";
import type { Metrics } from "../../lib/ports/metrics.ts";

/**
 * The 0.999 quantile is computed as if the event loop were sampled at this interval. If every iteration counted
 * equally, the many short iterations of a busy loop would hide a long iteration.
 */
const SAMPLE_INTERVAL_MS = 5;
const TAIL_FRACTION = 0.001;
const NANOSECONDS_PER_SECOND = 1e9;

/** The metrics `nodejs_eventloop_lag_*_seconds`, which Node dashboards expect under these names. */
const LAG_STATISTICS: Readonly<
  Record<string, { readonly help: string; readonly read: (delays: Histogram) => number }>
> = {
  min: { help: "minimum", read: (delays) => delays.min },
  max: { help: "maximum", read: (delays) => delays.max },
  mean: { help: "mean", read: (delays) => delays.mean },
  stddev: { help: "standard deviation", read: (delays) => delays.stddev },
  p50: { help: "50th percentile", read: (delays) => delays.percentile(50) },
  p90: { help: "90th percentile", read: (delays) => delays.percentile(90) },
  p99: { help: "99th percentile", read: (delays) => delays.percentile(99) },
};

/**
 * Exports the event-loop delay since the last scrape. Anything that blocks the loop delays heartbeats and responses.
 * The delay is measured at the end of each iteration and not with a sampling timer, because that timer would account
 * for most of an idle member's work.
 */
export function observeEventLoopDelay(metrics: Pick<Metrics, "gaugeFunc">): void {
  const iterations = monitorEventLoopDelay({ samplePerIteration: true });
  iterations.enable();
  const lag = new Map<string, number>();
  let lastScrapeMs = performance.now();
  metrics.gaugeFunc(
    "kvorum_event_loop_delay_seconds",
    "Event-loop delay since the last scrape, by quantile. Quantile 1 is the maximum.",
    () => {
      const tailIterations = ((performance.now() - lastScrapeMs) / SAMPLE_INTERVAL_MS) * TAIL_FRACTION;
      const tailPercent = Math.min(99, (tailIterations / Math.max(1, iterations.count)) * 100);
      const values = [
        { labels: { quantile: "0.999" }, value: iterations.percentile(100 - tailPercent) / NANOSECONDS_PER_SECOND },
        { labels: { quantile: "1" }, value: iterations.max / NANOSECONDS_PER_SECOND },
      ];
      for (const [statistic, { read }] of Object.entries(LAG_STATISTICS))
        lag.set(statistic, iterations.count > 0 ? read(iterations) / NANOSECONDS_PER_SECOND : 0);
      iterations.reset();
      lastScrapeMs = performance.now();
      return values;
    },
  );
  // A scrape reads metrics in the order of their registration, so these gauges cover the same interval as the gauge
  // above.
  for (const [statistic, { help }] of Object.entries(LAG_STATISTICS)) {
    const text = `The ${help} of the event-loop delay since the last scrape, sampled once per iteration.`;
    metrics.gaugeFunc(`nodejs_eventloop_lag_${statistic}_seconds`, text, () => lag.get(statistic) ?? 0);
  }
}

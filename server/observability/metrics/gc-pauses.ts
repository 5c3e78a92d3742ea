import { createHistogram, PerformanceObserver, type RecordableHistogram } from "node:perf_hooks";
import type { Registry } from "@prometheus-io/client";
import { registerCallbackMetric, type Sample } from "./callback-metric.ts";

const METRIC_NAME = "go_gc_duration_seconds";
/** The quantiles cover the current window and the previous one. */
const WINDOW_MS = 300_000;
const QUANTILES = [0, 0.25, 0.5, 0.75, 1] as const;
const NANOSECONDS_PER_MS = 1e6;
const NANOSECONDS_PER_SECOND = 1e9;

/**
 * Tracks V8's garbage collection pauses in the format of Go's GC summary. It uses Node's histograms instead of
 * the library's summaries, which keep a t-digest. Updating that digest takes longer than a short pause itself, and
 * reading it takes milliseconds per scrape.
 */
export class GcPauses {
  #current = createHistogram();
  #previous = createHistogram();
  #windowStartMs: number;
  #count = 0;
  #seconds = 0;

  constructor(nowMs: number) {
    this.#windowStartMs = nowMs;
  }

  /** Records one pause. */
  add(durationMs: number, nowMs: number): void {
    this.#rotateWindows(nowMs);
    this.#count++;
    this.#seconds += durationMs / 1000;
    this.#current.record(Math.max(1, Math.round(durationMs * NANOSECONDS_PER_MS)));
  }

  /** Returns the quantiles of recent pauses, and the sum and count since the process started. */
  samples(nowMs: number): readonly Sample[] {
    this.#rotateWindows(nowMs);
    const all = createHistogram();
    all.add(this.#previous);
    all.add(this.#current);
    return [
      ...QUANTILES.map((quantile) => ({ labels: { quantile }, value: quantileSeconds(all, quantile) })),
      { metricName: `${METRIC_NAME}_sum`, labels: {}, value: this.#seconds },
      { metricName: `${METRIC_NAME}_count`, labels: {}, value: this.#count },
    ];
  }

  #rotateWindows(nowMs: number): void {
    const elapsedWindows = Math.floor((nowMs - this.#windowStartMs) / WINDOW_MS);
    if (elapsedWindows === 0) return;
    this.#previous = elapsedWindows === 1 ? this.#current : createHistogram();
    this.#current = createHistogram();
    this.#windowStartMs += elapsedWindows * WINDOW_MS;
  }
}

/** Starts observing V8's garbage collections. Returns a getter for the time of the last one. */
export function collectGcPauses(registry: Registry): { readonly lastUnixSeconds: () => number } {
  const pauses = new GcPauses(performance.now());
  let lastUnixSeconds = 0;
  const observer = new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) pauses.add(duration, performance.now());
    lastUnixSeconds = Date.now() / 1000;
  });
  observer.observe({ entryTypes: ["gc"] });
  registerCallbackMetric(registry, {
    name: METRIC_NAME,
    help: "Duration of V8's garbage collection pauses in the last five to ten minutes.",
    type: "summary",
    read: () => pauses.samples(performance.now()),
  });
  return { lastUnixSeconds: () => lastUnixSeconds };
}

function quantileSeconds(histogram: RecordableHistogram, quantile: number): number {
  if (histogram.count === 0) return 0;
  if (quantile === 0) return histogram.min / NANOSECONDS_PER_SECOND;
  return histogram.percentile(quantile * 100) / NANOSECONDS_PER_SECOND;
}

import { setImmediate as nextIteration } from "node:timers/promises";
import { Registry } from "@prometheus-io/client";
import type { Metrics } from "../../lib/ports/metrics.ts";
import { collectGoMetrics } from "./go-metrics.ts";
import { collectProcessMetrics } from "./process-metrics.ts";
import { histogramSamples, registerCallbackMetric, toSamples } from "./callback-metric.ts";
import { ScrapeCounts } from "./scrape-counts.ts";
import type { MetricsText } from "./scrape-response.ts";
import { sharedWork } from "../../lib/timers/shared-work.ts";

const FILE_DESCRIPTOR_METRICS = [
  ["os_fd_used", "The number of used file descriptors.", "process_open_fds"],
  ["os_fd_limit", "The file descriptor limit.", "process_max_fds"],
] as const;

/** How long rendering may run before it yields to the event loop. */
const SLICE_MS = 2;

/** Metrics that can be scraped as Prometheus text. */
export interface ScrapableMetrics extends Metrics {
  text(): Promise<MetricsText>;
}

/** Creates the metrics registry of this process, with the process_*, nodejs_* and go_* metrics. */
export function prometheusMetrics(): ScrapableMetrics {
  const registry = new Registry();
  collectProcessMetrics(registry);
  collectFileDescriptors(registry);
  collectGoMetrics(registry);
  const scrapes = new ScrapeCounts(registry);
  const render = sharedWork(async () => ({ contentType: registry.contentType, text: await renderInSlices(registry) }));
  return {
    ...createMetricsPort(registry),
    text: () => scrapes.track(render),
  };
}

/**
 * Works like `registry.metrics()`, but yields to the event loop between time slices. The first scrape runs unoptimized
 * code and takes 40 ms.
 */
async function renderInSlices(registry: Registry): Promise<string> {
  const texts: string[] = [];
  let sliceStartMs = performance.now();
  for (const { name } of registry.getMetricsAsArray()) {
    texts.push(await registry.getSingleMetricAsString(name));
    if (performance.now() - sliceStartMs < SLICE_MS) continue;
    await nextIteration();
    sliceStartMs = performance.now();
  }
  return `${texts.join("\n\n")}\n`;
}

function createMetricsPort(registry: Registry): Metrics {
  return {
    counterFunc(name, help, read) {
      registerCallbackMetric(registry, { name, help, type: "counter", read: () => toSamples(read()) });
    },
    gaugeFunc(name, help, read) {
      registerCallbackMetric(registry, { name, help, type: "gauge", read: () => toSamples(read()) });
    },
    histogramFunc(name, help, read) {
      registerCallbackMetric(registry, { name, help, type: "histogram", read: () => histogramSamples(name, read()) });
    },
  };
}

/**
 * Exports the number of open file descriptors and their limit under etcd's metric names. The values come from the
 * standard Prometheus process metrics.
 */
function collectFileDescriptors(registry: Registry): void {
  for (const [name, help, source] of FILE_DESCRIPTOR_METRICS) {
    registerCallbackMetric(registry, {
      name,
      help,
      type: "gauge",
      read: async () =>
        (await registry.getSingleMetric(source)?.get())?.values.map(({ value }) => ({ labels: {}, value })) ?? [],
    });
  }
}

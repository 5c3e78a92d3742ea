import { Counter, Gauge, Histogram, Registry as PrometheusRegistry } from "@prometheus-io/client";
import { observeEventLoopDelay } from "../../server/observability/metrics/event-loop-delay.ts";
import { collectProcessMetrics } from "../../server/observability/metrics/process-metrics.ts";
import { registerCallbackMetric, toSamples } from "../../server/observability/metrics/callback-metric.ts";

type Labels = Readonly<Record<string, string>>;

/** The value of one series of a metric. */
export interface LabelledValue {
  readonly labels: Labels;
  readonly value: number;
}

/** A metric whose value only increases. */
export interface CounterMetric {
  add(amount: number, labels?: Labels): void;
}

/** A metric that can be set to any value. */
export interface GaugeMetric {
  set(value: number, labels?: Labels): void;
}

/** A distribution of values, in the unit that the metric's name ends with. */
export interface HistogramMetric {
  observe(value: number, labels?: Labels): void;
}

/** The metrics of this process, which are exposed in the Prometheus text format. */
export class Registry {
  readonly #registry = new PrometheusRegistry();
  readonly #registers = [this.#registry];
  readonly #scrapeListeners: (() => void)[] = [];

  /** Registers a counter. */
  counter(name: string, help: string, labelNames: readonly string[] = []): CounterMetric {
    const counter = new Counter({ name, help, labelNames: [...labelNames], registers: this.#registers });
    return { add: (amount, labels = {}) => counter.inc(labels, amount) };
  }

  /** Registers a gauge. */
  gauge(name: string, help: string, labelNames: readonly string[] = []): GaugeMetric {
    const gauge = new Gauge({ name, help, labelNames: [...labelNames], registers: this.#registers });
    return { set: (value, labels = {}) => gauge.set(labels, value) };
  }

  /** Registers a gauge that calls `read` at each scrape. It exports only the series that `read` returns. */
  callbackGauge(
    name: string,
    help: string,
    read: () => readonly LabelledValue[],
    labelNames: readonly string[] = [],
  ): void {
    const collect = (): void => {
      gauge.reset();
      for (const { labels, value } of read()) gauge.set(labels, value);
    };
    const gauge: Gauge<string> = new Gauge({
      name,
      help,
      labelNames: [...labelNames],
      registers: this.#registers,
      collect,
    });
  }

  /** Registers a histogram with these bucket bounds. */
  histogram(
    name: string,
    help: string,
    bounds: readonly number[],
    labelNames: readonly string[] = [],
  ): HistogramMetric {
    const buckets = [...bounds];
    const histogram = new Histogram({ name, help, labelNames: [...labelNames], buckets, registers: this.#registers });
    return { observe: (value, labels = {}) => histogram.observe(labels, value) };
  }

  /** Registers the process metrics: CPU, memory, event loop and garbage collection. */
  addProcessMetrics(): void {
    collectProcessMetrics(this.#registry);
    observeEventLoopDelay({
      gaugeFunc: (name, help, read) =>
        registerCallbackMetric(this.#registry, { name, help, type: "gauge", read: () => toSamples(read()) }),
    });
  }

  /** Calls the listener at the start of each scrape, before any gauge is read. */
  beforeScrape(listener: () => void): void {
    this.#scrapeListeners.push(listener);
  }

  /** Returns the content type and body of the response to a scrape. */
  async text(): Promise<{ readonly contentType: string; readonly text: string }> {
    for (const listener of this.#scrapeListeners) listener();
    return { contentType: this.#registry.contentType, text: await this.#registry.metrics() };
  }
}

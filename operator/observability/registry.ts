import { Counter, Gauge, Histogram, Registry as PrometheusRegistry } from "prom-client";
import { observeEventLoopDelay } from "../../server/observability/event-loop-delay.ts";
import { collectProcessMetrics } from "../../server/observability/process-metrics.ts";
import { registerCallbackMetric, toSamples } from "../../server/observability/callback-metric.ts";

type Labels = Readonly<Record<string, string>>;

/** A value of one of a metric's series. */
export interface LabelledValue {
  readonly labels: Labels;
  readonly value: number;
}

/** A number that only grows. */
export interface CounterMetric {
  add(amount: number, labels?: Labels): void;
}

/** A number that is set. */
export interface GaugeMetric {
  set(value: number, labels?: Labels): void;
}

/** A distribution, in the unit that its name ends with. */
export interface HistogramMetric {
  observe(value: number, labels?: Labels): void;
}

/** The metrics of this process, to be read as Prometheus text. */
export class Registry {
  readonly #registry = new PrometheusRegistry();
  readonly #registers = [this.#registry];
  readonly #scrapeListeners: (() => void)[] = [];

  /** A counter. */
  counter(name: string, help: string, labelNames: readonly string[] = []): CounterMetric {
    const counter = new Counter({ name, help, labelNames: [...labelNames], registers: this.#registers });
    return { add: (amount, labels = {}) => counter.inc(labels, amount) };
  }

  /** A gauge. */
  gauge(name: string, help: string, labelNames: readonly string[] = []): GaugeMetric {
    const gauge = new Gauge({ name, help, labelNames: [...labelNames], registers: this.#registers });
    return { set: (value, labels = {}) => gauge.set(labels, value) };
  }

  /** A gauge that is asked when it is scraped; series that it does not name any more are gone. */
  gaugeOf(name: string, help: string, read: () => readonly LabelledValue[], labelNames: readonly string[] = []): void {
    const collect = (): void => {
      gauge.reset();
      for (const { labels, value } of read()) gauge.set(labels, value);
    };
    const gauge: Gauge = new Gauge({ name, help, labelNames: [...labelNames], registers: this.#registers, collect });
  }

  /** A histogram. */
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

  /** The process's own: CPU, memory, event loop, garbage collection. */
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

  /** What a scrape gets. */
  async text(): Promise<{ readonly contentType: string; readonly text: string }> {
    for (const listener of this.#scrapeListeners) listener();
    return { contentType: this.#registry.contentType, text: await this.#registry.metrics() };
  }
}

import type { Distribution } from "../base/distribution.ts";

/** A metric that only increases. */
export interface Counter {
  add(amount: number, labels?: Readonly<Record<string, string>>): void;
}

/** A metric that can be set to any value. */
export interface Gauge {
  set(value: number, labels?: Readonly<Record<string, string>>): void;
}

/** A distribution of observed values. The suffix of the metric's name gives the unit. */
export interface Histogram {
  observe(value: number, labels?: Readonly<Record<string, string>>): void;
}

/** The labels and the value of one series of a metric. */
export interface LabeledValue {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** The labels and the distribution of one series of a histogram. */
export interface LabeledDistribution {
  readonly labels: Readonly<Record<string, string>>;
  readonly distribution: Distribution;
}

/** Creates the metrics of a module. Metric names follow etcd's. */
export interface Metrics {
  counter(name: string, help: string, labels?: readonly string[]): Counter;
  /**
   * Registers a counter whose value is read at each scrape. Use it for events that are too frequent to resolve labels
   * each time.
   */
  counterFunc(name: string, help: string, read: () => number | readonly LabeledValue[]): void;
  gauge(name: string, help: string, labels?: readonly string[]): Gauge;
  /** Registers a gauge whose value is read at each scrape. */
  gaugeFunc(name: string, help: string, read: () => number | readonly LabeledValue[]): void;
  histogram(name: string, help: string, bucketBounds: readonly number[], labels?: readonly string[]): Histogram;
  /** Registers a histogram whose distributions the caller maintains. They are read at each scrape. */
  histogramFunc(name: string, help: string, read: () => readonly LabeledDistribution[]): void;
}

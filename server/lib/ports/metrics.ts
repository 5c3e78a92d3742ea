import type { Distribution } from "../base/distribution.ts";

/** The labels and the value of one series of a metric. */
export interface LabeledValue {
  /** Freeze an object that every scrape returns again. It is then formatted only once. */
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
  /** Registers a counter whose value is read at each scrape. */
  counterFunc(name: string, help: string, read: () => number | readonly LabeledValue[]): void;
  /** Registers a gauge whose value is read at each scrape. */
  gaugeFunc(name: string, help: string, read: () => number | readonly LabeledValue[]): void;
  /** Registers a histogram whose distributions the caller maintains. They are read at each scrape. */
  histogramFunc(name: string, help: string, read: () => readonly LabeledDistribution[]): void;
}

import type { Metric, Registry } from "@prometheus-io/client";
import type { Distribution } from "../../lib/base/distribution.ts";
import type { LabeledDistribution, LabeledValue } from "../../lib/ports/metrics.ts";

type Labels = Readonly<Record<string, string | number>>;

/** One line of the Prometheus text format. `metricName` defaults to the name of its metric. */
export interface Sample {
  readonly labels?: Labels;
  /** Labels that follow `labels`. The registry formats each such object only once, so it must never change. */
  readonly sharedLabels?: Labels;
  readonly value: number;
  readonly metricName?: string;
}

/** A metric that stores no values. Its samples are read from a callback at every scrape. */
export interface CallbackMetric {
  readonly name: string;
  readonly help: string;
  readonly type: "counter" | "gauge" | "histogram" | "summary";
  readonly read: () => readonly Sample[] | Promise<readonly Sample[]>;
}

/** Registers a callback metric. The registry needs only a metric's description and its `get` method. */
export function registerCallbackMetric(registry: Registry, { read, ...metric }: CallbackMetric): void {
  const { name, help, type } = metric;
  const get = async () => ({ name, help, type, values: await read(), aggregator: "sum" });
  registry.registerMetric({ ...metric, get } as unknown as Metric);
}

/** Converts a single value or a list of labeled values to samples. */
export function toSamples(values: number | readonly LabeledValue[]): readonly Sample[] {
  if (typeof values === "number") return [{ value: values }];
  return values.map(({ labels, value }) =>
    Object.isFrozen(labels) ? { sharedLabels: labels, value } : { labels, value },
  );
}

/** Converts distributions to the bucket, sum and count samples of a histogram. */
export function histogramSamples(name: string, series: readonly LabeledDistribution[]): readonly Sample[] {
  return series.flatMap(({ labels, distribution }) => distributionSamples(name, labels, distribution));
}

const boundLabels = new Map<string | number, Labels>();

function distributionSamples(name: string, labels: Labels, { bounds, cumulative, count, sum }: Distribution): Sample[] {
  const metricName = `${name}_bucket`;
  const bucket = (le: string | number, value: number): Sample => {
    const sharedLabels = boundLabels.get(le) ?? { le };
    boundLabels.set(le, sharedLabels);
    return { metricName, labels, sharedLabels, value };
  };
  return [
    ...bounds.map((bound, index) => bucket(bound, cumulative[index] ?? 0)),
    bucket("+Inf", count),
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: count },
  ];
}

import { parseSampleLine, sampleLabels } from "#/operator/types/metrics-text.ts";

/** One sample line of the Prometheus text format. */
export interface MetricSample {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** An exposed metric with its type and all its samples, including the `_bucket`, `_sum` and `_count` series. */
export interface MetricFamily {
  readonly name: string;
  readonly type: string;
  readonly help: string;
  readonly samples: readonly MetricSample[];
}

const SERIES_SUFFIXES = ["_bucket", "_sum", "_count"];

/** Parses the Prometheus text format. Like other parsers, it omits families that have no samples. */
export function metricFamilies(text: string): ReadonlyMap<string, MetricFamily> {
  const families = new Map<string, { name: string; type: string; help: string; samples: MetricSample[] }>();
  const family = (name: string) => {
    const entry = families.get(name) ?? { name, type: "untyped", help: "", samples: [] };
    families.set(name, entry);
    return entry;
  };
  for (const line of text.split("\n")) {
    const [, keyword, name = "", rest = ""] = /^# (HELP|TYPE) (\S+) ?(.*)$/.exec(line) ?? [];
    if (keyword === "HELP") family(name).help = rest;
    else if (keyword === "TYPE") family(name).type = rest;
    else if (line !== "" && !line.startsWith("#")) {
      const sample = parseSample(line);
      const matchedSuffix = SERIES_SUFFIXES.find(
        (suffix) => sample.name.endsWith(suffix) && families.has(removeSuffix(sample.name, suffix)),
      );
      family(matchedSuffix === undefined ? sample.name : removeSuffix(sample.name, matchedSuffix)).samples.push(sample);
    }
  }
  return new Map([...families].filter(([, { samples }]) => samples.length > 0));
}

function removeSuffix(name: string, suffix: string): string {
  return name.slice(0, -suffix.length);
}

function parseSample(line: string): MetricSample {
  const sample = parseSampleLine(line);
  // Unlike the product's parsers, this one accepts nothing but a timestamp after the value.
  if (!sample || !/^ \S+(?: -?\d+)?$/.test(line.slice(sample.series.length)))
    throw new Error(`no line of Prometheus' text: ${line}`);
  return { name: sample.name, labels: sampleLabels(sample), value: sample.value };
}

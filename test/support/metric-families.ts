import { parseSampleLine } from "../../operator/types/metrics-text.ts";

/** One line of Prometheus' text. */
export interface MetricSample {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** A metric as it is exposed: its type, and every sample under its name, those of buckets, sums and counts among them. */
export interface MetricFamily {
  readonly name: string;
  readonly type: string;
  readonly help: string;
  readonly samples: readonly MetricSample[];
}

const SERIES_SUFFIXES = ["_bucket", "_sum", "_count"];

/** Reads Prometheus' text. Families without a sample are left out, as every reader of it does. */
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
  // Unlike the product's readers, this one accepts only a timestamp after the value.
  if (!sample || !/^ \S+(?: -?\d+)?$/.test(line.slice(sample.series.length)))
    throw new Error(`no line of Prometheus' text: ${line}`);
  const { name, labels = "", value } = sample;
  const pairs = Array.from(labels.matchAll(/([a-zA-Z_]\w*)="((?:[^"\\]|\\.)*)"/g), ([, key = "", text = ""]) => [
    key,
    text,
  ]);
  return {
    name,
    labels: Object.fromEntries(pairs) as Record<string, string>,
    value,
  };
}

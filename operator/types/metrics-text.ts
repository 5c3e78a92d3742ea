/** One sample in Prometheus' text format. */
export interface SampleLine {
  /** The name and the labels as they are printed, such as `up{job="etcd"}`. */
  readonly series: string;
  readonly name: string;
  /** The text between the braces. Undefined if the sample has no braces. */
  readonly labels: string | undefined;
  readonly value: number;
}

const SAMPLE = /^(([a-z_:][\w:]*)(?:\{(.*)\})?)\s+(\S+)/is;
const LABEL = /,?(\w+)="((?:[^"\\]|\\.)*)"/gsy;

/**
 * Parses one line, and ignores any text after the value. Returns undefined for a comment or any other line that is not
 * a sample.
 */
export function parseSampleLine(line: string): SampleLine | undefined {
  const match = SAMPLE.exec(line);
  if (!match) return undefined;
  const [, series = "", name = "", labels, value = ""] = match;
  return { series, name, labels, value: Number(value.replace(/Inf$/, "Infinity")) };
}

/** Returns the labels of a sample, with their values unescaped. */
export function sampleLabels({ labels = "" }: SampleLine): Readonly<Record<string, string>> {
  return Object.fromEntries(Array.from(labels.matchAll(LABEL), ([, name = "", text = ""]) => [name, unescaped(text)]));
}

/** Returns all samples of a scrape, in order. */
export function sampleLines(text: string): readonly SampleLine[] {
  return text.split("\n").flatMap((line) => parseSampleLine(line) ?? []);
}

/**
 * Returns the value of a series, or undefined if the scrape lacks it. `series` must be spelled exactly as in the
 * scrape.
 */
export function seriesValue(text: string, series: string): number | undefined {
  return sampleLines(text).find((sample) => sample.series === series)?.value;
}

function unescaped(text: string): string {
  return text.replaceAll(/\\(.)/gs, (_escape, character: string) => (character === "n" ? "\n" : character));
}

import type { BenchmarkResult, BenchmarkRun } from "./benchmark-tool.ts";
import { floorOf, type Floor } from "./floors.ts";
import type { Access, Measurement } from "./loaded-cluster.ts";

/** All rounds of one load at one cluster size. */
export interface Case {
  readonly members: number;
  readonly access: Access;
  readonly run: BenchmarkRun;
  readonly etcd: readonly Measurement[];
  readonly kvorum: readonly Measurement[];
  /** Empty calls over the same transport; none where that says nothing. */
  readonly ceiling: readonly BenchmarkResult[];
}

/** Medians over the rounds. A ratio is ours divided by etcd's in the same round, and the median of those. */
export interface CaseSummary extends Pick<Case, "members" | "access" | "run"> {
  readonly etcd: Measurement;
  readonly kvorum: Measurement;
  readonly ceilingPerSecond: number | undefined;
  readonly throughputRatio: number;
  readonly p99Ratio: number;
  readonly rssRatio: number;
  readonly cpuRatio: number;
  readonly floor: Floor;
}

export function summarize({ members, access, run, ...found }: Case): CaseSummary {
  const etcd = medianMeasurement(found.etcd);
  const kvorum = medianMeasurement(found.kvorum);
  const ratio = (field: keyof Measurement): number =>
    median(found.kvorum.map((ours, round) => ours[field] / (found.etcd[round]?.[field] ?? Number.NaN)));
  return {
    members,
    access,
    run,
    etcd,
    kvorum,
    ceilingPerSecond: found.ceiling.length > 0 ? median(found.ceiling.map(({ perSecond }) => perSecond)) : undefined,
    throughputRatio: ratio("perSecond"),
    p99Ratio: ratio("p99Ms"),
    rssRatio: ratio("rss"),
    cpuRatio: ratio("cpuMicros"),
    floor: floorOf({ members, access, ...run }),
  };
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : (upper + (sorted[middle - 1] ?? upper)) / 2;
}

function medianMeasurement(rounds: readonly Measurement[]): Measurement {
  const of = (field: keyof Measurement): number => median(rounds.map((round) => round[field]));
  return {
    perSecond: of("perSecond"),
    p50Ms: of("p50Ms"),
    p99Ms: of("p99Ms"),
    rss: of("rss"),
    cpuMicros: of("cpuMicros"),
  };
}

const HEAD = [
  ["members", "clients reach them by", "operation", "clients/conns", "etcd /s", "Kvorum /s", "ratio"],
  ["CPU µs an operation etcd / Kvorum", "ratio", "empty call /s", "p99 ms etcd / Kvorum", "ratio"],
  ["RSS MiB etcd / Kvorum", "ratio"],
].flat();

/** The table of ratios, as markdown. */
export function ratioTable(summaries: readonly CaseSummary[]): string {
  const rows = summaries.map((summary) => {
    const { members, access, run, etcd, kvorum, ceilingPerSecond } = summary;
    return [
      String(members),
      access,
      run.operation.replace("-", " "),
      `${String(run.clients)}/${String(run.connections)}`,
      etcd.perSecond.toFixed(0),
      kvorum.perSecond.toFixed(0),
      `**${summary.throughputRatio.toFixed(2)}**`,
      `${etcd.cpuMicros.toFixed(0)} / ${kvorum.cpuMicros.toFixed(0)}`,
      `**${summary.cpuRatio.toFixed(2)}**`,
      ceilingPerSecond?.toFixed(0) ?? "",
      `${etcd.p99Ms.toFixed(1)} / ${kvorum.p99Ms.toFixed(1)}`,
      summary.p99Ratio.toFixed(2),
      `${mib(etcd.rss)} / ${mib(kvorum.rss)}`,
      summary.rssRatio.toFixed(2),
    ];
  });
  return markdownTable(HEAD, rows);
}

export function mib(bytes: number): string {
  return (bytes / 1024 / 1024).toFixed(0);
}

export function markdownTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

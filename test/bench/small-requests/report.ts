import { median } from "../shared/summary.ts";
import { markdownTable } from "../shared/table.ts";
import type { BenchmarkResult, BenchmarkRun } from "./benchmark-tool.ts";
import { floorForCase, type Floor } from "./floors.ts";
import type { Access, Measurement } from "./loaded-cluster.ts";

/** The results of all rounds of one workload at one cluster size. */
export interface Case {
  readonly members: number;
  readonly access: Access;
  readonly run: BenchmarkRun;
  readonly etcd: readonly Measurement[];
  readonly kvorum: readonly Measurement[];
  /**
   * The results of empty calls over the same transport, which are an upper bound for throughput. The list is empty for
   * cases in which that comparison is meaningless.
   */
  readonly ceiling: readonly BenchmarkResult[];
}

/** The medians over all rounds. Each ratio is the median of the per-round ratios of Kvorum's result to etcd's. */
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

export function summarize({ members, access, run, ...results }: Case): CaseSummary {
  const etcd = medianMeasurement(results.etcd);
  const kvorum = medianMeasurement(results.kvorum);
  const ratio = (field: keyof Measurement): number =>
    median(
      results.kvorum.map((measurement, round) => measurement[field] / (results.etcd[round]?.[field] ?? Number.NaN)),
    );
  return {
    members,
    access,
    run,
    etcd,
    kvorum,
    ceilingPerSecond:
      results.ceiling.length > 0 ? median(results.ceiling.map(({ perSecond }) => perSecond)) : undefined,
    throughputRatio: ratio("perSecond"),
    p99Ratio: ratio("p99Ms"),
    rssRatio: ratio("rss"),
    cpuRatio: ratio("cpuMicros"),
    floor: floorForCase({ members, access, ...run }),
  };
}

function medianMeasurement(rounds: readonly Measurement[]): Measurement {
  const medianField = (field: keyof Measurement): number => median(rounds.map((round) => round[field]));
  return {
    perSecond: medianField("perSecond"),
    p50Ms: medianField("p50Ms"),
    p99Ms: medianField("p99Ms"),
    rss: medianField("rss"),
    cpuMicros: medianField("cpuMicros"),
  };
}

const HEADER = [
  ["members", "connection type", "operation", "clients/conns", "etcd /s", "Kvorum /s", "ratio"],
  ["CPU µs per operation etcd / Kvorum", "ratio", "empty call /s", "p99 ms etcd / Kvorum", "ratio"],
  ["RSS MiB etcd / Kvorum", "ratio"],
].flat();

/** Renders the table of ratios as Markdown. */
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
  return markdownTable(HEADER, rows);
}

export function mib(bytes: number): string {
  return (bytes / 1024 / 1024).toFixed(0);
}

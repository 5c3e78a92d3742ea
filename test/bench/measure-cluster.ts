import { Cluster } from "../support/cluster.ts";
import type { ClientTls } from "../support/etcd-client.ts";
import { freePorts } from "../support/free-ports.ts";
import { processCpuSeconds, processMemory } from "../support/process-stats.ts";
import type { ServerBinary } from "../support/server-binary.ts";
import { benchmark, LIST, RANGE_KEY, VALUE_BYTES, type BenchmarkResult, type BenchmarkRun } from "./benchmark-tool.ts";

/**
 * How clients reach the members: in the open; with certificates on both sides; or so, with etcd's HTTP on a port of its own,
 * which makes its gRPC much faster and which few people know. Kvorum needs no such port.
 */
export type Access = "open" | "TLS" | "TLS, own HTTP port";

/** One run against one cluster: the tool's figures, and what a member of it takes up right after. */
export interface Measurement extends BenchmarkResult {
  /** The mean over the members, in bytes. */
  readonly rss: number;
  /** CPU time that all members together have spent on an operation, in µs. */
  readonly cpuMicros: number;
}

/** What is run one after the other against the same members. */
export interface Loads {
  readonly members: number;
  readonly access: Access;
  readonly runs: readonly BenchmarkRun[];
}

/** Runs all loads against a fresh cluster that has warmed up. */
export async function measureCluster(
  binary: ServerBinary,
  { members: size, access, runs }: Loads,
  warmUp: number,
  certificate: ClientTls,
): Promise<readonly Measurement[]> {
  const tls = access === "open" ? undefined : certificate;
  const cluster = await Cluster.create({
    binary,
    size,
    ...(tls && { tls }),
    flags: access === "TLS, own HTTP port" && !binary.isKvorum ? await ownHttpPort() : [],
  });
  try {
    await cluster.start();
    await cluster.leader();
    const endpoints = cluster.endpointsFlag;
    await prepare(cluster, runs);
    for (const run of new Map(runs.map((each) => [each.operation, each])).values()) {
      const total = Math.min(warmUp, run.total);
      await benchmark(
        endpoints,
        { ...run, clients: Math.max(10, Math.min(run.clients, 100)), connections: 10, total },
        tls,
      );
    }
    // What is done once a batch has run seldom so far, and V8 would compile it while a lone client is measured (docs/speed.md).
    for (const run of runs.filter(({ clients }) => clients === 1))
      await benchmark(endpoints, { ...run, total: warmUp }, tls);
    const measurements: Measurement[] = [];
    for (const run of runs) {
      const before = cpuSeconds(cluster);
      const result = await benchmark(endpoints, run, tls);
      const cpuMicros = ((cpuSeconds(cluster) - before) * 1e6) / run.total;
      const memories = cluster.members.map((member) => processMemory(member.pid).rss);
      measurements.push({ ...result, rss: memories.reduce((sum, rss) => sum + rss, 0) / size, cpuMicros });
    }
    return measurements;
  } finally {
    await cluster.destroy();
  }
}

async function prepare(cluster: Cluster, runs: readonly BenchmarkRun[]): Promise<void> {
  const { client } = cluster.member(0);
  await client.put(RANGE_KEY, "v".repeat(VALUE_BYTES));
  if (!runs.some(({ operation }) => operation === "list")) return;
  const value = "v".repeat(LIST.valueBytes);
  for (let i = 0; i < LIST.keys; i++) await client.put(`${LIST.from}${String(i).padStart(5, "0")}`, value);
}

async function ownHttpPort(): Promise<readonly string[]> {
  const [port = 0] = await freePorts(1);
  return ["--listen-client-http-urls", `https://127.0.0.1:${String(port)}`];
}

function cpuSeconds({ members }: Cluster): number {
  return members.reduce((sum, { pid }) => sum + processCpuSeconds(pid), 0);
}

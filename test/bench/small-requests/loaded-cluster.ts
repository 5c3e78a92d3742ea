import { Cluster } from "../../support/members/cluster.ts";
import { bytes, type ClientTls } from "../../support/clients/etcd-client.ts";
import { processMemory } from "../../support/processes/process-stats.ts";
import type { ServerBinary } from "../../support/members/server-binary.ts";
import { benchmark, LIST, RANGE_KEY, VALUE_BYTES, type BenchmarkResult, type BenchmarkRun } from "./benchmark-tool.ts";
import { separateHttpPortFlags } from "../shared/contender.ts";
import { meanCpuSeconds, waitUntilIdle, type IdleWait } from "../shared/settle.ts";

/**
 * How clients connect: in plaintext, with mutual TLS, or with mutual TLS and etcd's HTTP API on a separate port. The
 * separate port is a little-known option that makes etcd's gRPC much faster. Kvorum does not need it.
 */
export type Access = "open" | "TLS" | "TLS, own HTTP port";

/** The result of one run against one cluster: the load generator's figures and the members' resource usage. */
export interface Measurement extends BenchmarkResult {
  /** The members' mean RSS right after the run, in bytes. */
  readonly rss: number;
  /** The combined CPU time of all members per operation, in µs. */
  readonly cpuMicros: number;
}

/** A sequence of runs against the same cluster. */
export interface Loads {
  readonly members: number;
  readonly access: Access;
  readonly runs: readonly BenchmarkRun[];
}

/** The wait after each run. If the members stay busy, the benchmark continues anyway. */
const AFTER_RUN: IdleWait = { windowMs: 100, timeoutMs: 3000 };

/** A fresh cluster that has been warmed up for its runs. */
export class LoadedCluster implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #tls: ClientTls | undefined;

  private constructor(cluster: Cluster, tls: ClientTls | undefined) {
    this.#cluster = cluster;
    this.#tls = tls;
  }

  /** Starts and warms up a cluster. `warmUpRequests` limits the number of requests in each warm-up run. */
  static async start(
    binary: ServerBinary,
    { members: size, access, runs }: Loads,
    warmUpRequests: number,
    certificate: ClientTls,
  ): Promise<LoadedCluster> {
    const tls = access === "open" ? undefined : certificate;
    const flags = access === "TLS, own HTTP port" ? separateHttpPortFlags(binary) : [];
    const cluster = await Cluster.create({ binary, size, ...(tls && { tls }), flags });
    const loaded = new LoadedCluster(cluster, tls);
    try {
      await cluster.start();
      await cluster.leader();
      await prepare(cluster, runs);
      for (const run of warmUpRuns(runs, warmUpRequests)) await loaded.measure(run);
      return loaded;
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
  }

  /**
   * Measures one run. Afterward it waits until the members are idle, so that their work after the last response counts
   * toward this run and does not disturb the next run.
   */
  async measure(run: BenchmarkRun): Promise<Measurement> {
    const { members, endpointsFlag } = this.#cluster;
    const cpuSecondsBefore = meanCpuSeconds(members);
    const result = await benchmark(endpointsFlag, run, this.#tls);
    const rss = members.reduce((sum, { pid }) => sum + processMemory(pid).rss, 0) / members.length;
    await waitUntilIdle(members, AFTER_RUN);
    const cpuSeconds = (meanCpuSeconds(members) - cpuSecondsBefore) * members.length;
    return { ...result, rss, cpuMicros: (cpuSeconds * 1e6) / run.total };
  }

  /** Returns whether every member still has the value that the range workloads read. */
  async holdsRangeKey(): Promise<boolean> {
    const responses = await Promise.all(
      this.#cluster.members.map(({ client }) => client.range({ key: bytes(RANGE_KEY) })),
    );
    return responses.every(({ kvs }) => Buffer.from(kvs[0]?.value ?? []).toString() === "v".repeat(VALUE_BYTES));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster.destroy();
  }
}

function warmUpRuns(runs: readonly BenchmarkRun[], total: number): readonly BenchmarkRun[] {
  const kinds = [...new Map(runs.map((run) => [run.operation, run])).values()];
  return [
    // V8 discards compiled code when the first connections close, so a short warm-up precedes the long one.
    ...[total / 10, total].flatMap((maxRequests) =>
      kinds.map((run) => ({
        ...run,
        clients: Math.max(10, Math.min(run.clients, 100)),
        connections: 10,
        total: Math.ceil(Math.min(maxRequests, run.total / 2)),
      })),
    ),
    // Code that runs once per batch has rarely run so far. Without this step, V8 would compile that code during the
    // single-client measurement (docs/performance/small-requests.md).
    ...runs.filter(({ clients }) => clients === 1).map((run) => ({ ...run, total: Math.ceil(total / 3) })),
  ];
}

async function prepare(cluster: Cluster, runs: readonly BenchmarkRun[]): Promise<void> {
  const { client } = cluster.member(0);
  await client.put(RANGE_KEY, "v".repeat(VALUE_BYTES));
  if (!runs.some(({ operation }) => operation === "list")) return;
  const value = "v".repeat(LIST.valueBytes);
  for (let i = 0; i < LIST.keys; i++) await client.put(`${LIST.from}${String(i).padStart(5, "0")}`, value);
}

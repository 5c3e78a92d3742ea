import { setTimeout as sleep } from "node:timers/promises";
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

/** Members have come to rest when each uses less than a tenth of a core for so long, */
const IDLE_WINDOW_MS = 100;
/** or are no longer waited for after so many looks. */
const MAX_IDLE_CHECKS = 30;

/** A fresh cluster that has warmed up for its loads. */
export class LoadedCluster implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #tls: ClientTls | undefined;

  private constructor(cluster: Cluster, tls: ClientTls | undefined) {
    this.#cluster = cluster;
    this.#tls = tls;
  }

  /** `warmUp`: how many requests of each kind come before the first that counts, at most. */
  static async start(
    binary: ServerBinary,
    { members: size, access, runs }: Loads,
    warmUp: number,
    certificate: ClientTls,
  ): Promise<LoadedCluster> {
    const tls = access === "open" ? undefined : certificate;
    const flags = access === "TLS, own HTTP port" && !binary.isKvorum ? await separateHttpPortFlags() : [];
    const cluster = await Cluster.create({ binary, size, ...(tls && { tls }), flags });
    const loaded = new LoadedCluster(cluster, tls);
    try {
      await cluster.start();
      await cluster.leader();
      await prepare(cluster, runs);
      for (const run of warmUps(runs, warmUp)) await loaded.measure(run);
      return loaded;
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
  }

  /** What the members still do after the last answer counts as the run's, and does not disturb the next one. */
  async measure(run: BenchmarkRun): Promise<Measurement> {
    const { members, endpointsFlag } = this.#cluster;
    const before = cpuSeconds(this.#cluster);
    const result = await benchmark(endpointsFlag, run, this.#tls);
    const rss = members.reduce((sum, { pid }) => sum + processMemory(pid).rss, 0) / members.length;
    await waitUntilIdle(this.#cluster);
    return { ...result, rss, cpuMicros: ((cpuSeconds(this.#cluster) - before) * 1e6) / run.total };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster.destroy();
  }
}

function warmUps(runs: readonly BenchmarkRun[], total: number): readonly BenchmarkRun[] {
  const kinds = [...new Map(runs.map((run) => [run.operation, run])).values()];
  return [
    // V8 throws compiled code away when the first connections end, so a few requests come before the many.
    ...[total / 10, total].flatMap((maxRequests) =>
      kinds.map((run) => ({
        ...run,
        clients: Math.max(10, Math.min(run.clients, 100)),
        connections: 10,
        total: Math.ceil(Math.min(maxRequests, run.total / 2)),
      })),
    ),
    // What is done once a batch has run seldom so far, and V8 would compile it while a lone client is measured (docs/performance.md).
    ...runs.filter(({ clients }) => clients === 1).map((run) => ({ ...run, total: Math.ceil(total / 3) })),
  ];
}

async function waitUntilIdle(cluster: Cluster): Promise<void> {
  for (let attempt = 0; attempt < MAX_IDLE_CHECKS; attempt++) {
    const before = cpuSeconds(cluster);
    await sleep(IDLE_WINDOW_MS);
    if ((cpuSeconds(cluster) - before) * 1000 < (cluster.members.length * IDLE_WINDOW_MS) / 10) return;
  }
}

async function prepare(cluster: Cluster, runs: readonly BenchmarkRun[]): Promise<void> {
  const { client } = cluster.member(0);
  await client.put(RANGE_KEY, "v".repeat(VALUE_BYTES));
  if (!runs.some(({ operation }) => operation === "list")) return;
  const value = "v".repeat(LIST.valueBytes);
  for (let i = 0; i < LIST.keys; i++) await client.put(`${LIST.from}${String(i).padStart(5, "0")}`, value);
}

async function separateHttpPortFlags(): Promise<readonly string[]> {
  const [port = 0] = await freePorts(1);
  return ["--listen-client-http-urls", `https://127.0.0.1:${String(port)}`];
}

function cpuSeconds({ members }: Cluster): number {
  return members.reduce((sum, { pid }) => sum + processCpuSeconds(pid), 0);
}

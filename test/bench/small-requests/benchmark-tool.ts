import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { etcdBinaries } from "../../../tools/programs/etcd-binaries.ts";
import type { ClientTls } from "../../support/clients/etcd-client.ts";

const execFileAsync = promisify(execFile);
const RUN_TIMEOUT_MS = 180_000;

export const VALUE_BYTES = 256;
/** The single key that the range workloads read. */
export const RANGE_KEY = "a-key-of-16bytes";
/** The key range that the list workload reads (`to` is exclusive), with its key count and value size. */
export const LIST = { from: "list/", to: "list0", keys: 1000, valueBytes: 1024 } as const;

const PUT_FLAGS = ["--key-size", "16", "--val-size", String(VALUE_BYTES), "--key-space-size", "100000"];

interface Command {
  readonly args: readonly string[];
  /** The flag that sets the number of operations. */
  readonly total: "--total" | "--put-total";
  /** Which of the printed rates to use. Some commands print results for two kinds of operations. */
  readonly rate: "only" | "last" | "sum";
}

/** The workloads, as arguments to etcd's `benchmark` tool. */
const COMMANDS = {
  put: { args: ["put", ...PUT_FLAGS], total: "--total", rate: "only" },
  range: { args: ["range", RANGE_KEY, "--consistency", "l"], total: "--total", rate: "only" },
  "range-serializable": { args: ["range", RANGE_KEY, "--consistency", "s"], total: "--total", rate: "only" },
  list: { args: ["range", LIST.from, LIST.to], total: "--total", rate: "only" },
  "txn-mixed": { args: ["txn-mixed", RANGE_KEY, ...PUT_FLAGS], total: "--total", rate: "sum" },
  // All keys are identical, so each put notifies 1000 watchers.
  watch: {
    args: ["watch", "--streams", "10", "--watch-per-stream", "100", "--watched-key-total", "10"],
    total: "--put-total",
    rate: "last",
  },
  // The put rate is fixed. This workload measures how quickly the watchers are notified.
  "watch-latency": { args: ["watch-latency", "--put-rate", "300"], total: "--put-total", rate: "last" },
  "lease-keepalive": { args: ["lease-keepalive"], total: "--total", rate: "only" },
  stm: { args: ["stm", "--keys", "1000", "--keys-per-txn", "2"], total: "--total", rate: "only" },
} as const satisfies Record<string, Command>;

export type Operation = keyof typeof COMMANDS;

/** One run of etcd's load generator. */
export interface BenchmarkRun {
  readonly operation: Operation;
  readonly clients: number;
  readonly connections: number;
  readonly total: number;
}

/** The summary that the load generator prints at the end of a run. */
export interface BenchmarkResult {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** Runs etcd's own `benchmark` against a cluster. */
export async function benchmark(endpoints: string, load: BenchmarkRun, tls?: ClientTls): Promise<BenchmarkResult> {
  const { operation, clients, connections, total } = load;
  const { args, total: totalFlag, rate } = COMMANDS[operation];
  const flags = ["--endpoints", endpoints, "--clients", String(clients), "--conns", String(connections)];
  if (tls) flags.push("--cacert", tls.caFile, "--cert", tls.certFile, "--key", tls.keyFile);
  const { stdout } = await execFileAsync(
    join(etcdBinaries(), "benchmark"),
    [...args, ...flags, totalFlag, String(total)],
    {
      maxBuffer: 1 << 26,
      timeout: RUN_TIMEOUT_MS,
    },
  ).catch((error: unknown) => {
    // The tool logs thousands of lines before the one with the cause.
    const { stderr = "" } = error as { readonly stderr?: string };
    throw new Error(`benchmark ${operation} failed: ${stderr.trimEnd().split("\n").slice(-3).join("\n")}`);
  });
  return parse(stdout, rate);
}

function parse(text: string, rate: Command["rate"]): BenchmarkResult {
  const errors = /Error distribution:([\s\S]*)/.exec(text);
  if (errors) throw new Error(`calls failed:${errors[1]?.trimEnd() ?? ""}`);
  const numbers = (pattern: RegExp): readonly number[] => {
    const values = [...text.matchAll(pattern)].map((match) => Number(match[1]));
    if (values.length === 0) throw new Error(`no ${String(pattern)} in the output of benchmark:\n${text}`);
    return values;
  };
  const rates = numbers(/Requests\/sec:\s+([\d.]+)/g);
  return {
    perSecond: rate === "sum" ? rates.reduce((sum, value) => sum + value, 0) : (rates.at(-1) ?? 0),
    p50Ms: (numbers(/ 50% in ([\d.]+) secs/g).at(-1) ?? 0) * 1000,
    p99Ms: (numbers(/ 99% in ([\d.]+) secs/g).at(-1) ?? 0) * 1000,
  };
}

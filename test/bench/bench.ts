import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { cpus, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { TestCA } from "../support/tls/certificates.ts";
import type { ClientTls } from "../support/clients/etcd-client.ts";
import { serverBinary, SERVER_HELP } from "../support/members/server-binary.ts";
import { Verdicts } from "../support/harness/verdicts.ts";
import type { BenchmarkRun, Operation } from "./benchmark-tool.ts";
import { ceiling } from "./ceiling.ts";
import { cold } from "./cold/cold.ts";
import { MAX_P99_RATIO } from "./floors.ts";
import { growth } from "./growth/growth.ts";
import { large } from "./large/large.ts";
import { LoadedCluster, type Loads, type Measurement } from "./loaded-cluster.ts";
import { otherExperiments } from "./other-figures.ts";
import { exitStatus } from "./shared/command.ts";
import { production } from "./production/production.ts";
import { markdownTable, ratioTable, summarize, type Case, type CaseSummary } from "./report.ts";
import { steady } from "./steady/steady.ts";
import { tenants } from "./tenants/tenants.ts";

const HELP = `npm run bench -- [options]
npm run bench -- production [options]   Kubernetes workloads on a filled store, beside etcd 3.7; see its --help
npm run bench -- steady [options]       Kubernetes traffic at a fixed rate, beside etcd 3.7; see its --help
npm run bench -- cold [options]         a store that is larger than the memory, beside etcd 3.7; see its --help
npm run bench -- large [options]        a large store under steady traffic and a memory limit; see its --help
npm run bench -- tenants [options]      a quiet tenant beside a flooding one, with and without limits; see its --help
npm run bench -- growth [options]       how costs grow with keys, bytes, leases, watchers and members; see its --help

Runs etcd's load generator against etcd and Kvorum in alternation, with fresh clusters in each round. It measures puts
of 16-byte keys and 256-byte values, and linearizable and serializable reads of one key, with 1 and 3 members and 1, 100 and
1000 clients on 1, 10 and 100 connections. Empty calls over the same transport give a ceiling. It also measures mutual
TLS, lists of 1000 keys, mixed transactions, watches, leases, STM, syncs per put, idle CPU, memory, startup time, and
writes while members are killed. Results are written as JSON and markdown to --out.

  --short           one member with 100 clients and one case of three members; for CI
  --rounds N        number of rounds; the median is reported (default 5, short 1)
  --scale F         multiply the requests of each run by F (default 1)
  --only REGEXP     only matching cases, such as "1 put 100" (members, operation, clients) or "start|RSS"; writes nothing
  --server NAME     ${SERVER_HELP}
  --out FOLDER      default test/bench/results; "none" writes nothing

A figure that misses its target (test/bench/floors.ts, test/bench/other-figures.ts) is marked "slow". It fails the run only with
KVORUM_JUDGE_TIME=1.
`;

if (process.argv[2] === "production") process.exit(await exitStatus(production(process.argv.slice(3))));
if (process.argv[2] === "steady") process.exit(await exitStatus(steady(process.argv.slice(3))));
if (process.argv[2] === "cold") process.exit(await exitStatus(cold(process.argv.slice(3))));
if (process.argv[2] === "large") process.exit(await exitStatus(large(process.argv.slice(3))));
if (process.argv[2] === "tenants") process.exit(await exitStatus(tenants(process.argv.slice(3))));
if (process.argv[2] === "growth") process.exit(await exitStatus(growth(process.argv.slice(3))));

const { values } = parseArgs({
  options: {
    short: { type: "boolean", default: false },
    rounds: { type: "string" },
    scale: { type: "string", default: "1" },
    only: { type: "string", default: "" },
    server: { type: "string", default: "kvorum" },
    out: { type: "string", default: join(import.meta.dirname, "results") },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  console.log(HELP);
  process.exit(0);
}

const KV_OPERATIONS = ["put", "range", "range-serializable"] as const;

const isShort = values.short;
const filter = new RegExp(values.only);
const rounds = Number(values.rounds ?? (isShort ? 1 : 5));
const etcd = serverBinary("etcd");
const kvorum = serverBinary(values.server);
const verdicts = new Verdicts();
await verdicts.conclude(bench);

async function bench(): Promise<void> {
  const summaries: CaseSummary[] = [];
  const folder = mkdtempSync(join(tmpdir(), "kvorum-bench-"));
  try {
    const ca = await TestCA.make(folder, "bench");
    const certificate = { caFile: ca.caFile, ...(await ca.issue("member", ["127.0.0.1", "localhost"])) };
    for (const loads of planLoads()) summaries.push(...(await compare(loads, certificate)));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  const table = ratioTable(summaries);
  console.log(`\n${table}\n`);
  for (const summary of summaries) checkTargets(summary);
  const extra = await runOtherExperiments();
  if (extra.table !== "") console.log(`\n${extra.table}\n`);
  if (values.out !== "none" && values.only === "") saveResults(summaries, table, extra);
}

function planLoads(): readonly Loads[] {
  const shortRuns = KV_OPERATIONS.map((operation) => benchmarkRun(operation, 100, 20_000));
  const all: readonly Loads[] = isShort
    ? [
        { members: 1, access: "open", runs: shortRuns },
        { members: 3, access: "open", runs: [benchmarkRun("put", 100, 15_000)] },
      ]
    : [
        ...[1, 3].map((members): Loads => ({
          members,
          access: "open",
          runs: KV_OPERATIONS.flatMap((operation) => [
            benchmarkRun(operation, 1, 4000),
            benchmarkRun(operation, 100, 50_000),
            benchmarkRun(operation, 1000, 60_000),
          ]),
        })),
        ...(["TLS", "TLS, own HTTP port"] as const).map((access): Loads => ({
          members: 1,
          access,
          runs: [benchmarkRun("put", 100, 40_000), benchmarkRun("range", 100, 40_000)],
        })),
        {
          members: 1,
          access: "open",
          runs: [
            benchmarkRun("list", 100, 2000),
            benchmarkRun("txn-mixed", 100, 5000),
            benchmarkRun("watch", 10, 5000),
            benchmarkRun("watch-latency", 10, 1000),
            benchmarkRun("lease-keepalive", 100, 60_000),
            benchmarkRun("stm", 100, 20_000),
          ],
        },
      ];
  return all
    .map((loads) => ({ ...loads, runs: loads.runs.filter((run) => filter.test(caseName(loads, run))) }))
    .filter(({ runs }) => runs.length > 0);
}

/** Describes one run. 1, 100 and 1000 clients use 1, 10 and 100 connections respectively. */
function benchmarkRun(operation: Operation, clients: number, total: number): BenchmarkRun {
  return { operation, clients, connections: Math.max(1, clients / 10), total: Math.ceil(total * Number(values.scale)) };
}

function caseName({ members, access }: Pick<Loads, "members" | "access">, run: BenchmarkRun): string {
  const name = `${String(members)} ${run.operation} ${String(run.clients)}`;
  return access === "open" ? name : `${name} ${access}`;
}

async function compare(loads: Loads, certificate: ClientTls): Promise<readonly CaseSummary[]> {
  const { members, access, runs } = loads;
  const cases = runs.map((run): Mutable<Case> => ({ members, access, run, etcd: [], kvorum: [], ceiling: [] }));
  const warmUpRequests = Math.ceil((isShort ? 6000 : 30_000) * Number(values.scale));
  const measuresTransportCeiling =
    access === "open" && runs.every(({ operation }) => KV_OPERATIONS.some((kvOperation) => kvOperation === operation));
  for (let round = 1; round <= rounds; round++) {
    const started = performance.now();
    await using etcdCluster = await LoadedCluster.start(etcd, loads, warmUpRequests, certificate);
    await using kvorumCluster = await LoadedCluster.start(kvorum, loads, warmUpRequests, certificate);
    for (const benchCase of cases) {
      // Measure the two servers within seconds of each other and alternate their order, so that drift in the machine's
      // speed favors neither.
      const earlyResult = round % 2 === 0 ? await kvorumCluster.measure(benchCase.run) : undefined;
      const etcdResult = await etcdCluster.measure(benchCase.run);
      const kvorumResult = earlyResult ?? (await kvorumCluster.measure(benchCase.run));
      benchCase.etcd.push(etcdResult);
      benchCase.kvorum.push(kvorumResult);
      if (measuresTransportCeiling && round === 1) benchCase.ceiling.push(...(await ceiling([benchCase.run])));
      const comparison = `etcd ${formatMeasurement(etcdResult)}; ${kvorum.name} ${formatMeasurement(kvorumResult)}`;
      console.log(`round ${String(round)}, ${caseName(loads, benchCase.run)}: ${comparison}`);
    }
    const seconds = ((performance.now() - started) / 1000).toFixed(0);
    console.log(`round ${String(round)} of ${String(rounds)} took ${seconds} s`);
  }
  return cases.map(summarize);
}

function formatMeasurement({ perSecond, cpuMicros }: Measurement): string {
  return `${perSecond.toFixed(0)}/s, ${cpuMicros.toFixed(0)} µs`;
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] extends readonly (infer E)[] ? E[] : T[K] };

function checkTargets({ members, access, run, throughputRatio, cpuRatio, p99Ratio, floor }: CaseSummary): void {
  const name = caseName({ members, access }, run);
  verdicts.checkFigure(
    throughputRatio >= floor.throughput,
    `${name} clients: ${throughputRatio.toFixed(2)} of etcd's throughput, at least ${String(floor.throughput)}`,
  );
  verdicts.checkFigure(
    p99Ratio <= MAX_P99_RATIO,
    `${name} clients: ${p99Ratio.toFixed(2)} of etcd's p99, at most ${String(MAX_P99_RATIO)}`,
  );
  if (floor.cpu === undefined) return;
  verdicts.checkFigure(
    cpuRatio <= floor.cpu,
    `${name} clients: ${cpuRatio.toFixed(2)} of etcd's CPU per operation, at most ${String(floor.cpu)}`,
  );
}

async function runOtherExperiments(): Promise<{ readonly table: string; readonly figures: object }> {
  const rows: string[][] = [];
  const results: Record<string, { readonly etcd: number; readonly kvorum: number }> = {};
  for (const { figures, run } of otherExperiments(isShort)) {
    if (!figures.some(({ name }) => filter.test(name))) continue;
    const [etcdResults, kvorumResults] = [await run(etcd), await run(kvorum)];
    for (const [index, { name, digits, bound, limit }] of figures.entries()) {
      const [etcdResult = Number.NaN, kvorumResult = Number.NaN] = [etcdResults[index], kvorumResults[index]];
      const limitText = `${bound} ${limit(etcdResult).toFixed(digits)}`;
      const isMet = bound === "at most" ? kvorumResult <= limit(etcdResult) : kvorumResult >= limit(etcdResult);
      verdicts.checkFigure(isMet, `${name}: ${kvorumResult.toFixed(digits)}, ${limitText}`);
      rows.push([
        name,
        etcdResult.toFixed(digits),
        kvorumResult.toFixed(digits),
        isMet ? limitText : `${limitText}: **missed**`,
      ]);
      results[name] = { etcd: etcdResult, kvorum: kvorumResult };
    }
  }
  return {
    table: rows.length > 0 ? markdownTable(["", "etcd", "Kvorum", "limit"], rows) : "",
    figures: { others: results },
  };
}

function saveResults(
  summaries: readonly CaseSummary[],
  table: string,
  extra: { table: string; figures: object },
): void {
  mkdirSync(values.out, { recursive: true });
  const name = isShort ? "short" : "full";
  const machine = `${cpus()[0]?.model ?? "unknown"}, ${String(cpus().length)} cores, client included; Node ${process.version}`;
  const date = new Date().toISOString();
  const text = [
    `# ${isShort ? "Short bench" : "Bench"}: Kvorum beside etcd 3.6.16`,
    `${date}; ${machine}; medians of ${String(rounds)} rounds, ratios too`,
    table,
    ...(extra.table === "" ? [] : [extra.table]),
  ];
  writeFileSync(join(values.out, `${name}.md`), `${text.join("\n\n")}\n`);
  const json = { date, machine, rounds, cases: summaries, ...extra.figures };
  writeFileSync(join(values.out, `${name}.json`), `${JSON.stringify(json, undefined, 2)}\n`);
  console.log(`wrote ${join(values.out, name)}.md and .json`);
}

import { mkdtempSync, rmSync } from "node:fs";
import { cpus, tmpdir } from "node:os";
import { join } from "node:path";
import type { Command } from "commander";
import type { ClientTls } from "../../support/clients/etcd-client.ts";
import type { Verdicts } from "../../support/harness/verdicts.ts";
import { serverBinary, type ServerBinary } from "../../support/members/server-binary.ts";
import { TestCA } from "../../support/tls/certificates.ts";
import { writeResults } from "../shared/result-files.ts";
import { checkMeasured } from "../shared/summary.ts";
import { markdownTable } from "../shared/table.ts";
import type { BenchmarkRun, Operation } from "./benchmark-tool.ts";
import { ceiling } from "./ceiling.ts";
import { MAX_P99_RATIO } from "./floors.ts";
import { LoadedCluster, type Loads, type Measurement } from "./loaded-cluster.ts";
import type { Options } from "./options.ts";
import { otherExperiments } from "./other-figures.ts";
import { ratioTable, summarize, type Case, type CaseSummary } from "./report.ts";

const KV_OPERATIONS = ["put", "range", "range-serializable"] as const;

interface Bench extends Options {
  readonly etcd: ServerBinary;
  readonly kvorum: ServerBinary;
  readonly verdicts: Verdicts;
}

/** Runs `npm run bench` without a subcommand. */
export async function smallRequests(command: Command, verdicts: Verdicts): Promise<void> {
  const options = command.opts<Options>();
  const bench = { ...options, etcd: serverBinary("etcd"), kvorum: serverBinary(options.server), verdicts };
  const summaries: CaseSummary[] = [];
  const folder = mkdtempSync(join(tmpdir(), "kvorum-bench-"));
  try {
    const ca = await TestCA.make(folder, "bench");
    const certificate = { caFile: ca.caFile, ...(await ca.issue("member", ["127.0.0.1", "localhost"])) };
    for (const loads of planLoads(options)) summaries.push(...(await compare(bench, loads, certificate)));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  const table = ratioTable(summaries);
  console.log(`\n${table}\n`);
  for (const summary of summaries) checkTargets(verdicts, summary);
  const extra = await runOtherExperiments(bench);
  if (extra.table !== "") console.log(`\n${extra.table}\n`);
  if (!options.only) saveResults(options, summaries, table, extra);
}

function planLoads({ short: isShort, scale, only }: Options): readonly Loads[] {
  // 1, 100 and 1000 clients use 1, 10 and 100 connections respectively.
  const benchmarkRun = (operation: Operation, clients: number, total: number): BenchmarkRun => ({
    operation,
    clients,
    connections: Math.max(1, clients / 10),
    total: Math.ceil(total * scale),
  });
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
    .map((loads) => ({ ...loads, runs: loads.runs.filter((run) => only?.test(caseName(loads, run)) ?? true) }))
    .filter(({ runs }) => runs.length > 0);
}

function caseName({ members, access }: Pick<Loads, "members" | "access">, run: BenchmarkRun): string {
  const name = `${String(members)} ${run.operation} ${String(run.clients)}`;
  return access === "open" ? name : `${name} ${access}`;
}

async function compare(bench: Bench, loads: Loads, certificate: ClientTls): Promise<readonly CaseSummary[]> {
  const { etcd, kvorum, rounds, verdicts } = bench;
  const { members, access, runs } = loads;
  const cases = runs.map((run): Mutable<Case> => ({ members, access, run, etcd: [], kvorum: [], ceiling: [] }));
  const warmUpRequests = Math.ceil((bench.short ? 6000 : 30_000) * bench.scale);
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
      verdicts.report(`round ${String(round)}, ${caseName(loads, benchCase.run)}: ${comparison}`);
    }
    const isIntact = (await etcdCluster.holdsRangeKey()) && (await kvorumCluster.holdsRangeKey());
    verdicts.check(
      isIntact,
      `round ${String(round)}: after the loads, each member returns the value written before them`,
    );
    const seconds = ((performance.now() - started) / 1000).toFixed(0);
    console.log(`round ${String(round)} of ${String(rounds)} took ${seconds} s`);
  }
  return cases.map(summarize);
}

function formatMeasurement({ perSecond, cpuMicros }: Measurement): string {
  return `${perSecond.toFixed(0)}/s, ${cpuMicros.toFixed(0)} µs`;
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] extends readonly (infer E)[] ? E[] : T[K] };

function checkTargets(
  verdicts: Verdicts,
  { members, access, run, throughputRatio, cpuRatio, p99Ratio, floor }: CaseSummary,
): void {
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

async function runOtherExperiments(bench: Bench): Promise<{ readonly table: string; readonly figures: object }> {
  const { etcd, kvorum, only, verdicts } = bench;
  const rows: string[][] = [];
  const results: Record<string, { readonly etcd: number; readonly kvorum: number }> = {};
  for (const { figures, run } of otherExperiments(bench.short)) {
    if (!figures.some(({ name }) => only?.test(name) ?? true)) continue;
    const [etcdResults, kvorumResults] = [await run(etcd), await run(kvorum)];
    for (const [index, { name, digits, bound, limit }] of figures.entries()) {
      const [etcdResult = Number.NaN, kvorumResult = Number.NaN] = [etcdResults[index], kvorumResults[index]];
      const limitText = `${bound} ${limit(etcdResult).toFixed(digits)}`;
      const isMet = bound === "at most" ? kvorumResult <= limit(etcdResult) : kvorumResult >= limit(etcdResult);
      checkMeasured(verdicts, { etcd: etcdResult, Kvorum: kvorumResult }, `${name}: both servers were measured`);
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
  { short: isShort, rounds, out }: Options,
  summaries: readonly CaseSummary[],
  table: string,
  extra: { table: string; figures: object },
): void {
  const machine = `${cpus()[0]?.model ?? "unknown"}, ${String(cpus().length)} cores, client included; Node ${process.version}`;
  const date = new Date().toISOString();
  const text = [
    `# ${isShort ? "Short bench" : "Bench"}: Kvorum beside etcd 3.6.16`,
    `${date}; ${machine}; medians of ${String(rounds)} rounds, ratios too`,
    table,
    ...(extra.table === "" ? [] : [extra.table]),
  ];
  const json = { date, machine, rounds, cases: summaries, ...extra.figures };
  console.log(writeResults(out, isShort ? "short" : "full", `${text.join("\n\n")}\n`, json));
}

import { join } from "node:path";
import { writeResults } from "../shared/command.ts";
import type { Contender } from "../shared/contender.ts";
import { buildDriver } from "../shared/driver.ts";
import { describeSetup, type Setup } from "../shared/setup.ts";
import type { Sample } from "../shared/summary.ts";
import { formatNumber } from "../shared/table.ts";
import { markdownTable } from "../report.ts";
import { FLOOD_LIMITS, floodContenders, QUIET_TENANT, runFloods } from "./floods.ts";
import { parseOptions, type Options } from "./options.ts";
import { costContenders, measurePutCost, PUTS } from "./put-cost.ts";
import { costTable, floodTable } from "./tables.ts";

/** Runs `npm run bench -- tenants`. */
export async function tenants(args: readonly string[]): Promise<void> {
  const options = parseOptions(args);
  const { only, kvorum, before, out } = options;
  const floodServers = only === "cpu" ? [] : floodContenders(options);
  const described = [...floodServers.slice(0, 1), kvorum, ...(before ? [before] : [])];
  const setup = describeSetup(["tenants", ...args], described, describeWorkload(options));
  const program = buildDriver();
  const tables = [markdownTable(["", ""], setup)];
  const floodSamples: Sample[] = [];
  const costSamples: Sample[] = [];
  // Each table is printed at once, so that a later failure does not lose it.
  const addTable = (table: string): void => {
    tables.push(table);
    console.log(`\n${table}\n`);
  };

  for (let round = 1; round <= options.rounds; round++) {
    for (const server of round % 2 === 1 ? floodServers : floodServers.toReversed()) {
      for await (const result of runFloods(server, program, options)) {
        floodSamples.push({ round, server: server.label, ...result });
        const p99Ms = formatNumber(result.figures["updateP99Ms"] ?? Number.NaN);
        console.log(`round ${String(round)}, ${server.label}, ${result.step}: p99 ${p99Ms} ms`);
      }
    }
  }
  if (only !== "cpu") addTable(floodTable(floodSamples, labels(floodServers)));
  if (only !== "floods") {
    for await (const sample of measurePutCost(program, options)) {
      costSamples.push(sample);
      const cpuMicros = formatNumber(sample.figures["cpuMicros"] ?? Number.NaN);
      console.log(`round ${String(sample.round)}, ${sample.server}: ${cpuMicros} µs per put`);
    }
    addTable(costTable(costSamples, labels(costContenders(options))));
  }

  if (out === undefined) return;
  const path = join(out, "tenants");
  const text = `${["# Tenants: Kvorum beside etcd 3.7", ...tables].join("\n\n")}\n`;
  writeResults(path, text, { setup: Object.fromEntries(setup), floodSamples, costSamples });
  console.log(`wrote ${path}.md and .json`);
}

function labels(servers: readonly Contender[]): readonly string[] {
  return servers.map(({ label }) => label);
}

function describeWorkload({ rounds, seconds, cpuRounds, cpuSeconds }: Options): Setup {
  const { updatesPerSecond, pods } = QUIET_TENANT;
  const limits = Object.entries(FLOOD_LIMITS).map(([name, value]) => `\`${name}: ${String(value)}\``);
  return [
    ["Quiet tenant", `${String(updatesPerSecond)} Kubernetes updates per second, ${String(pods)} pods, one member`],
    ["Limits of the flood", limits.join(", ")],
    ["Floods", `${String(rounds)} × ${String(seconds)} s each. A p99 pools all rounds, and other figures are medians`],
    [
      "CPU per put",
      `${String(PUTS.clients)} clients put about ${String(PUTS.valueBytes)} bytes for ${String(PUTS.tenants)} tenants, ` +
        `${String(cpuRounds)} × ${String(cpuSeconds)} s. A ratio is the median of the rounds' ratios`,
    ],
  ];
}

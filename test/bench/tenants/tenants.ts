import type { Command } from "commander";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { Contender } from "../shared/contender.ts";
import { buildDriver } from "../shared/driver.ts";
import { writeResults } from "../shared/result-files.ts";
import { describeSetup, type Setup } from "../shared/setup.ts";
import { checkMeasured, type Sample } from "../shared/summary.ts";
import { formatNumber, markdownTable } from "../shared/table.ts";
import { FLOOD_LIMITS, floodContenders, QUIET_TENANT, runFloods } from "./floods.ts";
import { readOptions, type Options } from "./options.ts";
import { costContenders, measurePutCost, PUTS } from "./put-cost.ts";
import { costTable, floodTable } from "./tables.ts";

/** Runs `npm run bench -- tenants`. */
export async function tenants(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  const { only, kvorum, before, out } = options;
  const floodServers = only === "cpu" ? [] : floodContenders(options);
  const described = [...floodServers.slice(0, 1), kvorum, ...(before ? [before] : [])];
  const setup = describeSetup(described, describeWorkload(options));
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
        checkMeasured(
          verdicts,
          result.figures,
          `round ${String(round)}, ${server.label}, ${result.step}: p99 ${p99Ms} ms`,
        );
      }
    }
  }
  if (only !== "cpu") addTable(floodTable(floodSamples, labels(floodServers), verdicts));
  if (only !== "floods") {
    for await (const sample of measurePutCost(program, options, verdicts)) {
      costSamples.push(sample);
      const cpuMicros = formatNumber(sample.figures["cpuMicros"] ?? Number.NaN);
      checkMeasured(
        verdicts,
        sample.figures,
        `round ${String(sample.round)}, ${sample.server}: ${cpuMicros} µs per put`,
      );
    }
    addTable(costTable(costSamples, labels(costContenders(options)), verdicts));
  }

  const text = `${["# Tenants: Kvorum beside etcd 3.7", ...tables].join("\n\n")}\n`;
  console.log(writeResults(out, "tenants", text, { setup: Object.fromEntries(setup), floodSamples, costSamples }));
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

import type { Command } from "commander";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { buildDriver } from "../shared/driver.ts";
import { writeResults } from "../shared/result-files.ts";
import { describeSetup, type Setup } from "../shared/setup.ts";
import { checkMeasured, type Sample } from "../shared/summary.ts";
import { formatNumber, markdownTable } from "../shared/table.ts";
import { readOptions, type Options } from "./options.ts";
import { featureReport } from "./report.ts";
import { runRound, SMALL_STORE_KEYS } from "./run-round.ts";

/** Runs `npm run bench -- features`. */
export async function features(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  const setup = describeSetup(options.contenders, describeWorkload(options));
  const driverProgram = buildDriver();
  const samples: Sample[] = [];
  const startMs = performance.now();
  const elapsed = (): string => `${((performance.now() - startMs) / 1000).toFixed(0)} s`;
  for (let round = 1; round <= options.rounds; round++) {
    await runRound(options, driverProgram, round, (sample) => {
      const { step, server, figures } = sample;
      const { millis = Number.NaN, cpuMillis = Number.NaN } = figures;
      const times = `${formatNumber(millis)} ms, CPU ${formatNumber(cpuMillis)} ms`;
      checkMeasured(verdicts, figures, `[round ${String(round)}, ${elapsed()}] ${step}, ${server}: ${times}`);
      samples.push(sample);
    });
  }

  const parts = [
    "# Every feature: Kvorum beside etcd 3.7",
    markdownTable(["", ""], [...setup, ["Duration", elapsed()]]),
    ...featureReport(samples, options, verdicts),
  ];
  const text = `${parts.join("\n\n")}\n`;
  console.log(`\n${text}`);
  console.log(writeResults(options.out, "features", text, { setup: Object.fromEntries(setup), samples }));
}

function describeWorkload({ rounds, seed, keys: largeKeys, valueBytes }: Options): Setup {
  const keys = `${formatNumber(SMALL_STORE_KEYS)} keys for a small input and ${formatNumber(largeKeys)} for a large one`;
  return [
    ["Store", `${keys}, with values of ${String(valueBytes)} bytes on average`],
    ["Seed", String(seed)],
    ["Rounds", rounds === 1 ? "1" : `${String(rounds)}, as medians with the range of their ratios`],
  ];
}

import type { Command } from "commander";
import type { Verdicts } from "../../support/harness/verdicts.ts";
import { requireFreeDisk } from "../shared/disk.ts";
import { buildDriver, driverFor } from "../shared/driver.ts";
import { limitSuffix, writeResults } from "../shared/result-files.ts";
import { describeSetup, type Setup } from "../shared/setup.ts";
import { checkMeasured, type Sample } from "../shared/summary.ts";
import { comparisonTable, markdownTable } from "../shared/table.ts";
import { mainFigure, productionLayout } from "./layout.ts";
import { readOptions, type Options } from "./options.ts";
import { runRound } from "./round.ts";
import { slowSyncProblem } from "./slow-syncs.ts";

/** Runs `npm run bench -- production`. */
export async function production(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  const { contenders, rounds, out } = options;
  requireFreeDisk(options, options.isApart ? 1 : contenders.length);
  const setup = describeSetup(contenders, describeWorkload(options));
  const driver = driverFor(buildDriver(), options);
  const slowSyncStep = options.steps.find(({ hasSlowSyncs }) => hasSlowSyncs === true);
  const problem = slowSyncStep && slowSyncProblem();
  const notRun = slowSyncStep && problem !== undefined ? [`"${slowSyncStep.name}" was not run: ${problem}.`] : [];
  const steps = options.steps.filter((step) => step !== slowSyncStep || problem === undefined);

  const samples: Sample[] = [];
  const total = rounds * steps.length * contenders.length;
  for (let round = 1; round <= rounds; round++) {
    for await (const sample of runRound({ ...options, steps }, driver, round)) {
      samples.push(sample);
      const progress = `[${String(samples.length)}/${String(total)}]`;
      checkMeasured(
        verdicts,
        sample.figures,
        `${progress} ${sample.step}, ${sample.server}: ${mainFigure(sample.figures)}`,
      );
    }
  }

  const servers = contenders.map(({ label }) => label);
  const tables = [
    markdownTable(["", ""], setup),
    comparisonTable(samples, servers, productionLayout(options), verdicts),
  ];
  const text = `${["# Production workloads: Kvorum beside etcd 3.7", ...tables, ...notRun].join("\n\n")}\n`;
  console.log(`\n${text}`);
  const name = `production-${String(options.keys)}x${String(options.valueBytes)}${limitSuffix(options.memoryLimitMib)}`;
  console.log(writeResults(out, name, text, { setup: Object.fromEntries(setup), samples, notRun }));
}

function describeWorkload({ keys, valueBytes, seconds, rounds }: Options): Setup {
  const repeats = rounds === 1 ? "one round" : `medians of ${String(rounds)} rounds`;
  return [
    ["Store", `${keys.toLocaleString("en-US")} keys with values of ${valueBytes.toLocaleString("en-US")} bytes`],
    ["Method", `${String(seconds)} s per timed step, ${repeats}`],
  ];
}

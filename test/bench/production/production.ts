import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { markdownTable } from "../report.ts";
import { limitSuffix, writeResults } from "../shared/command.ts";
import { requireFreeDisk } from "../shared/disk.ts";
import { buildDriver, driverFor } from "../shared/driver.ts";
import { parseOptions, type Options } from "./options.ts";
import { runRound } from "./round.ts";
import { describeSetup, type Setup } from "../shared/setup.ts";
import { slowSyncProblem } from "./slow-syncs.ts";
import type { Sample } from "../shared/summary.ts";
import { mainFigure, resultTable } from "../shared/table.ts";

/** Runs `npm run bench -- production`. */
export async function production(args: readonly string[]): Promise<void> {
  const options = parseOptions(args);
  const { contenders, rounds, out } = options;
  requireFreeDisk(options, options.isApart ? 1 : contenders.length);
  if (out !== undefined) mkdirSync(out, { recursive: true });
  const setup = describeSetup(["production", ...args], contenders, describeWorkload(options));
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
      console.log(`${progress} ${sample.step}, ${sample.server}: ${mainFigure(sample.figures)}`);
    }
  }

  const servers = contenders.map(({ label }) => label);
  const tables = [markdownTable(["", ""], setup), resultTable(samples, servers, options)];
  const text = `${["# Production workloads: Kvorum beside etcd 3.7", ...tables, ...notRun].join("\n\n")}\n`;
  console.log(`\n${text}`);
  if (out === undefined) return;
  const size = `${String(options.keys)}x${String(options.valueBytes)}`;
  const path = join(out, `production-${size}${limitSuffix(options.memoryLimitMib)}`);
  writeResults(path, text, { setup: Object.fromEntries(setup), samples, notRun });
  console.log(`wrote ${path}.md and .json`);
}

function describeWorkload({ keys, valueBytes, seconds, rounds }: Options): Setup {
  const repeats = rounds === 1 ? "one round" : `medians of ${String(rounds)} rounds`;
  return [
    ["Store", `${keys.toLocaleString("en-US")} keys with values of ${valueBytes.toLocaleString("en-US")} bytes`],
    ["Method", `${String(seconds)} s per timed step, ${repeats}`],
  ];
}

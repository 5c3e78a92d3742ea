import type { Command } from "commander";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { comparisonTable } from "../shared/comparison-table.ts";
import { requireFreeDisk } from "../shared/disk.ts";
import { buildDriver } from "../shared/driver.ts";
import { limitSuffix, writeResults } from "../shared/result-files.ts";
import { Rounds } from "../shared/rounds.ts";
import { describeSetup, type Setup } from "../shared/setup.ts";
import { checkMeasured } from "../shared/summary.ts";
import { markdownTable } from "../shared/table.ts";
import { mainFigure, productionLayout } from "./layout.ts";
import { readOptions, type Options } from "./options.ts";
import { roundParts, runRoundPart, SLICE_MS } from "./round.ts";
import { slowSyncProblem } from "./slow-syncs.ts";

/** Runs `npm run bench -- production`. */
export async function production(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  const { contenders, out } = options;
  requireFreeDisk(options, options.isApart ? 1 : contenders.length);
  const setup = describeSetup(contenders, describeWorkload(options));
  const driverProgram = buildDriver();
  const slowSyncStep = options.steps.find(({ hasSlowSyncs }) => hasSlowSyncs === true);
  const problem = slowSyncStep && slowSyncProblem();
  const notRun = slowSyncStep && problem !== undefined ? [`"${slowSyncStep.name}" was not run: ${problem}.`] : [];
  const steps = options.steps.filter((step) => step !== slowSyncStep || problem === undefined);

  const rounds = new Rounds(options.maxRepeats);
  const total = options.rounds * steps.length * contenders.length;
  for (let round = 1; round <= options.rounds; round++) {
    for (const part of roundParts(steps)) {
      await rounds.run(`Round ${String(round)}, ${part.name}`, async function* () {
        let count = rounds.samples.length;
        for await (const sample of runRoundPart(part, options, driverProgram, round)) {
          const { step, server, figures } = sample;
          const progress = `[${String(++count)}/${String(total)}]`;
          checkMeasured(verdicts, figures, `${progress} ${step}, ${server}: ${mainFigure(figures)}`);
          yield sample;
        }
      });
    }
  }

  const { samples } = rounds;
  const tables = [
    markdownTable(["", ""], setup),
    comparisonTable(samples, contenders, productionLayout(options), verdicts),
  ];
  const text = `${["# Production workloads: Kvorum beside etcd 3.7", ...tables, ...notRun, ...rounds.report()].join("\n\n")}\n`;
  console.log(`\n${text}`);
  const suffix = `${options.hasTls ? "-tls" : ""}${limitSuffix(options.memoryLimitMib)}`;
  const name = `production-${String(options.keys)}x${String(options.valueBytes)}${suffix}`;
  console.log(writeResults(out, name, text, { setup: Object.fromEntries(setup), samples, notRun }));
}

function describeWorkload({ keys, valueBytes, seconds, rounds, isApart, hasTls }: Options): Setup {
  const slices = isApart ? "" : `, loads alternating every ${String(SLICE_MS)} ms`;
  const repeats = rounds === 1 ? "one round" : `medians of ${String(rounds)} rounds with the range of their ratios`;
  return [
    ["Store", `${keys.toLocaleString("en-US")} keys with values of ${valueBytes.toLocaleString("en-US")} bytes`],
    ["Method", `${String(seconds)} s per timed step${slices}, ${repeats}`],
    ...(hasTls ? [["TLS", "Mutual, with ECDSA certificates"] as const] : []),
  ];
}

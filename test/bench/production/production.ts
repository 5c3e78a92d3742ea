import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { markdownTable } from "../report.ts";
import { requireFreeDisk } from "./disk.ts";
import { buildDriver } from "./driver.ts";
import { parseOptions } from "./options.ts";
import { runRound } from "./round.ts";
import { describeSetup } from "./setup.ts";
import { slowSyncObstacle } from "./slow-syncs.ts";
import type { Sample } from "./summary.ts";
import { mainFigure, resultTable } from "./table.ts";

/** Runs `npm run bench -- production`, and returns the exit status. */
export async function production(args: readonly string[]): Promise<number> {
  try {
    await run(args);
    return 0;
  } catch (error) {
    printError(error);
    return 1;
  }
}

async function run(args: readonly string[]): Promise<void> {
  const options = parseOptions(args);
  const { contenders, rounds, out } = options;
  requireFreeDisk(options, options.isApart ? 1 : contenders.length);
  if (out !== undefined) mkdirSync(out, { recursive: true });
  const setup = describeSetup(args, options);
  const driver = buildDriver(options);
  const slow = options.steps.find(({ hasSlowSyncs }) => hasSlowSyncs === true);
  const obstacle = slow && slowSyncObstacle();
  const notRun = slow && obstacle !== undefined ? [`"${slow.name}" was not run: ${obstacle}.`] : [];
  const steps = options.steps.filter((step) => step !== slow || obstacle === undefined);

  const samples: Sample[] = [];
  const total = rounds * steps.length * contenders.length;
  for (let round = 1; round <= rounds; round++) {
    for await (const sample of runRound({ ...options, steps }, driver, round)) {
      samples.push(sample);
      const done = `[${String(samples.length)}/${String(total)}]`;
      console.log(`${done} ${sample.step}, ${sample.server}: ${mainFigure(sample.figures)}`);
    }
  }

  const servers = contenders.map(({ label }) => label);
  const tables = [markdownTable(["", ""], setup), resultTable(samples, servers, options)];
  const text = `${["# Production workloads: Kvorum beside etcd 3.7", ...tables, ...notRun].join("\n\n")}\n`;
  console.log(`\n${text}`);
  if (out === undefined) return;
  const path = join(out, `production-${String(options.keys)}x${String(options.valueBytes)}`);
  const json = { setup: Object.fromEntries(setup), samples, notRun };
  writeFileSync(`${path}.md`, text);
  writeFileSync(`${path}.json`, `${JSON.stringify(json, undefined, 2)}\n`);
  console.log(`wrote ${path}.md and .json`);
}

function printError(error: unknown): void {
  if (error instanceof SuppressedError) {
    printError(error.suppressed);
    printError(error.error);
    return;
  }
  console.error(error instanceof Error ? error.message : error);
  if (error instanceof Error && error.cause !== undefined) printError(error.cause);
}

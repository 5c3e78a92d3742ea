import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { Command } from "commander";
import type { Verdicts } from "../../support/harness/verdicts.ts";
import { etcdContender, parseContender, type Contender } from "../shared/contender.ts";
import { diskShortage } from "../shared/disk.ts";
import { buildDriver } from "../shared/driver.ts";
import { limitSuffix, NO_FOLDER, writeResults } from "../shared/result-files.ts";
import { describeSetup } from "../shared/setup.ts";
import type { Axis } from "./axis.ts";
import { markdown } from "./markdown.ts";
import { readOptions, type Options } from "./options.ts";
import type { Results } from "./results.ts";
import { runAxis } from "./run-axis.ts";
import { CLIENTS } from "./trial.ts";

/**
 * Runs `npm run bench -- growth`, which measures how costs grow along several axes. An axis is a quantity such as the
 * number of keys, and its points are the values at which the benchmark measures.
 */
export async function growth(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  await (options.isRedraw ? redraw : measure)(options, verdicts);
}

async function measure(options: Options, verdicts: Verdicts): Promise<void> {
  const { axes, seconds } = options;
  const kvorum = parseContender("Kvorum", options.server, options.memoryLimitMib);
  const serversForAxis = ({ isKvorumOnly }: Axis): readonly Contender[] =>
    options.hasEtcd && isKvorumOnly !== true ? [kvorum, etcdContender()] : [kvorum];
  for (const { axis, points } of axes) {
    const shortage = diskShortage(axis.diskBytes(Math.max(...points), kvorum));
    if (shortage !== undefined)
      throw new Error(`the axis "${axis.name}" ${shortage}. Lower --${axis.name}, or use another TMPDIR`);
    for (const server of serversForAxis(axis)) axis.prepare?.(server);
  }
  const driverProgram = buildDriver();
  const method = `${String(seconds)} s per timed step, ${String(CLIENTS)} clients unless stated. Memory is anonymous memory. CPU time is per operation`;

  for (const [index, { axis, points }] of axes.entries()) {
    console.log(`[${String(index + 1)}/${String(axes.length)}] ${axis.name}`);
    const servers = serversForAxis(axis);
    const setup = Object.fromEntries(describeSetup(servers, [["Method", method]]));
    const results: Results = {
      axis: axis.name,
      setup,
      servers: servers.map(({ label }) => label),
      points,
      samples: [],
      failures: [],
    };
    const name = fileName(axis, options);
    const save = (): void => void writeResults(options.resultFolder, name, markdown(axis, results), results);
    for (const server of servers) {
      await runAxis({ axis, results, driverProgram, seconds, verdicts, save }, server);
      if (server !== kvorum) continue;
      const description = `${axis.name}: Kvorum ran at ${points.join(", ")} without an error or a wrong result`;
      if (!verdicts.check(results.failures.length === 0, description)) break;
    }
    console.log(`\n${markdown(axis, results)}`);
    await writeFiles(name, axis, results, options);
  }
}

async function redraw(options: Options, verdicts: Verdicts): Promise<void> {
  const { axes, resultFolder } = options;
  const files = existsSync(resultFolder) ? readdirSync(resultFolder).filter((file) => file.endsWith(".json")) : [];
  const saved = axes.flatMap(({ axis }) =>
    files.filter((file) => file.startsWith(`growth-${axis.name}`)).map((file) => ({ axis, file })),
  );
  verdicts.check(saved.length > 0, `${resultFolder} has results to redraw`);
  for (const { axis, file } of saved) {
    const results = JSON.parse(readFileSync(join(resultFolder, file), "utf8")) as Results;
    await writeFiles(basename(file, ".json"), axis, results, options);
  }
}

function fileName({ name, isKvorumOnly }: Axis, { hasEtcd, memoryLimitMib }: Options): string {
  return `growth-${name}${hasEtcd || isKvorumOnly === true ? "" : "-without-etcd"}${limitSuffix(memoryLimitMib)}`;
}

async function writeFiles(
  name: string,
  axis: Axis,
  results: Results,
  { resultFolder, chartFolder }: Options,
): Promise<void> {
  console.log(writeResults(resultFolder, name, markdown(axis, results), results));
  if (results.points.length < 2 || chartFolder === NO_FOLDER) return;
  // The plotting library is large, and the other benches do not need it.
  const { chart } = await import("./chart.ts");
  writeFileSync(join(chartFolder, `${name}.svg`), chart(axis, results));
  console.log(`wrote ${join(chartFolder, name)}.svg`);
}

import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { limitSuffix, writeResults } from "../shared/command.ts";
import { parseContender, type Contender } from "../shared/contender.ts";
import { diskShortage } from "../shared/disk.ts";
import { buildDriver } from "../shared/driver.ts";
import { describeSetup } from "../shared/setup.ts";
import type { Axis } from "./axis.ts";
import { markdown } from "./markdown.ts";
import { parseOptions, type Options } from "./options.ts";
import type { Results } from "./results.ts";
import { runAxis } from "./run-axis.ts";
import { CLIENTS } from "./trial.ts";

/**
 * Runs `npm run bench -- growth`, which measures how costs grow along several axes. An axis is a quantity such as the
 * number of keys, and its points are the values at which the benchmark measures.
 */
export async function growth(args: readonly string[]): Promise<void> {
  const options = parseOptions(args);
  await (options.isRedraw ? redraw(options) : measure(args, options));
}

async function measure(args: readonly string[], options: Options): Promise<void> {
  const { axes, seconds } = options;
  const kvorum = parseContender("Kvorum", options.server, options.memoryLimitMib);
  const serversForAxis = ({ isKvorumOnly }: Axis): readonly Contender[] =>
    options.hasEtcd && isKvorumOnly !== true ? [kvorum, parseContender("etcd", "etcd-3.7")] : [kvorum];
  for (const { axis, points } of axes) {
    const shortage = diskShortage(axis.diskBytes(Math.max(...points), kvorum));
    if (shortage !== undefined)
      throw new Error(`the axis "${axis.name}" ${shortage}. Lower --${axis.name}, or use another TMPDIR`);
    for (const server of serversForAxis(axis)) axis.prepare?.(server);
  }
  const driverProgram = buildDriver();
  const method = `${String(seconds)} s per timed step, ${String(CLIENTS)} clients unless stated. Memory is anonymous memory. CPU time is per operation`;

  const failedAxes: string[] = [];
  for (const [index, { axis, points }] of axes.entries()) {
    console.log(`[${String(index + 1)}/${String(axes.length)}] ${axis.name}`);
    const servers = serversForAxis(axis);
    const setup = Object.fromEntries(describeSetup(["growth", ...args], servers, [["Method", method]]));
    const results: Results = {
      axis: axis.name,
      setup,
      servers: servers.map(({ label }) => label),
      points,
      samples: [],
      failures: [],
    };
    const name = fileName(axis, options);
    const save = (): void => writeResults(join(options.resultFolder, name), markdown(axis, results), results);
    for (const server of servers) {
      await runAxis({ axis, results, driverProgram, seconds, save }, server);
      if (server === kvorum && results.failures.length > 0) {
        failedAxes.push(axis.name);
        break;
      }
    }
    console.log(`\n${markdown(axis, results)}`);
    await writeFiles(name, axis, results, options);
  }
  if (failedAxes.length > 0) throw new Error(`Kvorum failed on these axes: ${failedAxes.join(", ")}`);
}

async function redraw(options: Options): Promise<void> {
  const { axes, resultFolder } = options;
  const files = existsSync(resultFolder) ? readdirSync(resultFolder).filter((file) => file.endsWith(".json")) : [];
  const saved = axes.flatMap(({ axis }) =>
    files.filter((file) => file.startsWith(`growth-${axis.name}`)).map((file) => ({ axis, file })),
  );
  if (saved.length === 0) throw new Error(`${resultFolder} has no results to redraw`);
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
  writeResults(join(resultFolder, name), markdown(axis, results), results);
  console.log(`wrote ${join(resultFolder, name)}.md and .json`);
  if (results.points.length < 2) return;
  // The plotting library is large, and the other benches do not need it.
  const { chart } = await import("./chart.ts");
  mkdirSync(chartFolder, { recursive: true });
  writeFileSync(join(chartFolder, `${name}.svg`), chart(axis, results));
  console.log(`wrote ${join(chartFolder, name)}.svg`);
}

import type { Verdicts } from "../../support/harness/verdicts.ts";
import type { Contender } from "./contender.ts";
import { describeDevice } from "./device.ts";
import { buildDriver } from "./driver.ts";
import type { ComparisonOptions } from "./options.ts";
import { writeResults } from "./result-files.ts";
import { describeSetup, type Setup } from "./setup.ts";
import { checkMeasured, type Sample } from "./summary.ts";
import { comparisonTable, formatNumber, markdownTable, type TableLayout } from "./table.ts";

/** The result of one step, before it is assigned to a server and a round. */
export type StepResult = Omit<Sample, "round" | "server">;

/** Runs one server alone on a fresh cluster, and yields the result of each step. */
export type ServerRun = (server: Contender, driverProgram: string) => AsyncIterable<StepResult>;

/** A benchmark in which only one server runs at a time, so that the device's counters belong to that server. */
export interface Comparison extends ComparisonOptions {
  readonly title: string;
  readonly workload: Setup;
  readonly layout: TableLayout;
  readonly fileName: string;
  readonly rounds: number;
  readonly runs: readonly { readonly name: string; readonly run: ServerRun }[];
}

/** Runs the rounds, prints the report and saves it. The order of the servers is reversed in every second round. */
export async function compare(verdicts: Verdicts, comparison: Comparison): Promise<void> {
  const { contenders, rounds, runs, layout, out } = comparison;
  const setup = describeSetup(contenders, [
    ...comparison.workload,
    ["Rounds", String(rounds)],
    ["Disk", describeDevice()],
  ]);
  const driverProgram = buildDriver();
  const plan = Array.from({ length: rounds }, (_, index) => index + 1).flatMap((round) =>
    runs.flatMap(({ name, run }) =>
      (round % 2 === 1 ? contenders : contenders.toReversed()).map((server) => ({ round, name, run, server })),
    ),
  );
  const samples: Sample[] = [];
  for (const [index, { round, name, run, server }] of plan.entries()) {
    console.log(`[${String(index + 1)}/${String(plan.length)}] round ${String(round)}, ${name}, ${server.label}`);
    for await (const result of run(server, driverProgram)) {
      samples.push({ round, server: server.label, ...result });
      checkMeasured(verdicts, result.figures, progressLine(result, layout));
    }
  }

  const servers = contenders.map(({ label }) => label);
  const tables = [markdownTable(["", ""], setup), comparisonTable(samples, servers, layout, verdicts)];
  const hasEtcd = contenders.some(({ binary }) => !binary.isKvorum);
  const text = `${[`# ${comparison.title}${hasEtcd ? ": Kvorum beside etcd 3.7" : ""}`, ...tables].join("\n\n")}\n`;
  console.log(`\n${text}`);
  console.log(writeResults(out, comparison.fileName, text, { setup: Object.fromEntries(setup), samples }));
}

function progressLine({ step, figures }: StepResult, { labels }: TableLayout): string {
  const parts = Object.entries(labels).flatMap(([figure, label]) => {
    const value = figures[figure];
    return value === undefined ? [] : [`${label}: ${formatNumber(value)}`];
  });
  return `${step} (${parts.join("; ")})`;
}

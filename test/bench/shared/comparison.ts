import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { comparisonTable } from "./comparison-table.ts";
import type { Contender } from "./contender.ts";
import { withWholeTimeOfEtcd } from "./cpu-usage.ts";
import { describeDevice } from "./device.ts";
import { buildDriver } from "./driver.ts";
import type { ComparisonOptions } from "./options.ts";
import { writeResults } from "./result-files.ts";
import { Rounds } from "./rounds.ts";
import { describeSetup, type Setup } from "./setup.ts";
import { checkMeasured, type Sample } from "./summary.ts";
import { formatNumber, markdownTable, type TableLayout } from "./table.ts";

/** The result of one step, before it is assigned to a server and a round. */
export type StepResult = Omit<Sample, "round" | "server">;

/** Runs one server alone on a fresh cluster, and yields the result of each step. */
export type ServerRun = (server: Contender, driverProgram: string) => AsyncIterable<StepResult>;

/** A benchmark in which only one server runs at a time, so that the device's counters belong to that server. */
export interface Comparison extends ComparisonOptions {
  readonly title: string;
  readonly workload: Setup;
  /** The program that sends the load, if it is not the Go driver. The driver is then not built, and its path is empty. */
  readonly client?: string;
  readonly layout: TableLayout;
  readonly fileName: string;
  readonly rounds: number;
  /** How often a disturbed round of one run is repeated. It applies to runs that report their disturbance. */
  readonly maxRepeats?: number;
  readonly runs: readonly { readonly name: string; readonly run: ServerRun }[];
}

/** Runs the rounds, prints the report and saves it. The order of the servers is reversed in every second round. */
export async function compare(verdicts: Verdicts, comparison: Comparison): Promise<void> {
  const { contenders, runs, layout, out, client, maxRepeats = 0 } = comparison;
  const workload: Setup = [...comparison.workload, ["Rounds", String(comparison.rounds)], ["Disk", describeDevice()]];
  const setup = describeSetup(contenders, workload, client);
  const driverProgram = client === undefined ? buildDriver() : "";
  const plan = Array.from({ length: comparison.rounds }, (_, index) => index + 1).flatMap((round) =>
    runs.map((run) => ({ round, ...run })),
  );
  const rounds = new Rounds(maxRepeats);
  for (const [index, { round, name, run }] of plan.entries()) {
    await rounds.run(`Round ${String(round)}, ${name}`, async function* () {
      for (const server of round % 2 === 1 ? contenders : contenders.toReversed()) {
        console.log(`[${String(index + 1)}/${String(plan.length)}] round ${String(round)}, ${name}, ${server.label}`);
        for await (const result of run(server, driverProgram)) {
          const sample = { round, server: server.label, ...result };
          checkMeasured(verdicts, result.figures, progressLine(withWholeTimeOfEtcd(sample), layout));
          yield sample;
        }
      }
    });
  }

  const { samples } = rounds;
  const parts = [
    markdownTable(["", ""], setup),
    comparisonTable(samples, contenders, layout, verdicts),
    ...rounds.report(),
  ];
  const hasEtcd = contenders.some(({ binary }) => !binary.isKvorum);
  const text = `${[`# ${comparison.title}${hasEtcd ? ": Kvorum beside etcd 3.7" : ""}`, ...parts].join("\n\n")}\n`;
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

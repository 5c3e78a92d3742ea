import { Command, Option } from "commander";
import { etcdContender } from "../shared/contender.ts";
import { countOption } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { CASES, type SteadyCase } from "./cases.ts";

const DESCRIPTION = `Sends Kubernetes traffic at a fixed rate to etcd 3.7 and Kvorum in alternation, through etcd's Go client: updates, watches,
lists and compactions. Latency counts from the time at which a request was due. The cases are:
${CASES.map(({ name, title, rate }) => `  ${name.padEnd(9)}${title}; ${String(rate)} updates per second`).join("\n")}

The stores are kept under TMPDIR. Disk writes are the count of its device, so the machine must be otherwise idle.
A failed request or a lost watch event fails the run. The targets are in test/bench/steady/layout.ts and cases.ts.
With --also COMMIT, the run also fails if a stable figure is more than a third worse than that commit's.`;

const DISK_WRITES = new Option(
  "--disk-writes",
  "a run that is long enough to include garbage collection in the disk writes. It changes the defaults to " +
    "--case one --rounds 1 --seconds 600, and has its own result files",
).implies({ rounds: 1, seconds: 600 });

interface Values extends Pick<Options, "rounds" | "maxRepeats" | "seconds" | "pods">, shared.ComparisonValues {
  readonly case?: readonly string[];
  readonly warmUp: number;
  readonly rate?: number;
  readonly compactEvery: number;
  readonly diskWrites?: true;
}

export interface Options extends shared.ComparisonOptions {
  readonly cases: readonly SteadyCase[];
  readonly rounds: number;
  readonly maxRepeats: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
  readonly pods: number;
  readonly compactEverySeconds: number;
  readonly fileName: string;
}

/** Declares the subcommand and its options. */
export function steadyCommand(): Command {
  return new Command("steady")
    .summary("Kubernetes traffic at a fixed rate, beside etcd 3.7")
    .description(DESCRIPTION)
    .addOption(shared.caseOption("only this case", CASES))
    .addOption(shared.roundsOption(3))
    .addOption(shared.MAX_REPEATS)
    .addOption(countOption("--seconds <n>", "measured time", 40))
    .addOption(countOption("--warm-up <n>", "seconds of load before the measured time", 15))
    .addOption(countOption("--rate <n>", "updates per second, instead of each case's own rate"))
    .addOption(
      countOption("--pods <n>", "size of the store: pods of 6 KB, and a node and a lease for every 15", 30_000),
    )
    .addOption(countOption("--compact-every <n>", "seconds between compactions", 20))
    .addOption(DISK_WRITES)
    .addOption(shared.SERVER)
    .addOption(shared.FLAGS)
    .addOption(shared.ALSO)
    .addOption(shared.OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  const { rate, diskWrites } = values;
  const names = values.case ?? (diskWrites ? ["one"] : CASES.map(({ name }) => name));
  const nameParts = [
    ...(diskWrites ? ["disk-writes"] : []),
    ...(values.case ?? []),
    ...(rate === undefined ? [] : [`rate-${String(rate)}`]),
  ];
  return {
    ...values,
    cases: names
      .flatMap((name) => CASES.filter((steadyCase) => steadyCase.name === name))
      .map((steadyCase) => ({ ...steadyCase, rate: rate ?? steadyCase.rate })),
    warmUpSeconds: values.warmUp,
    compactEverySeconds: values.compactEvery,
    fileName: ["steady", ...nameParts].join("-"),
    contenders: [etcdContender(), ...shared.kvorumContenders(values)],
  };
}

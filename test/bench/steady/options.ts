import { Command, Option } from "commander";
import { etcdContender } from "../shared/contender.ts";
import { countOption, nonNegativeInteger } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { CASES, DEFAULT_EXTENT, stepName, type Extent, type SteadyCase } from "./cases.ts";

const DESCRIPTION = `Sends the requests of Kubernetes API servers at a fixed rate to etcd 3.7 and Kvorum in alternation, through etcd's Go client
and with mutual TLS. Latency counts from the time at which a request was due. The cases are:
${CASES.map((each) => `  ${each.name.padEnd(9)}${stepName(each)}`).join("\n")}

The stores are kept under TMPDIR. Disk writes are the count of its device, so the machine must be otherwise idle.
A failed request or a lost watch event fails the run. The targets are in test/bench/steady/layout.ts and cases.ts.
With --also COMMIT, the run also fails if a stable figure is more than a third worse than that commit's.`;

const DISK_WRITES = new Option(
  "--disk-writes",
  "a run that is long enough to include garbage collection in the disk writes. It changes the defaults to " +
    "--case one --rounds 1 --seconds 600, and has its own result files",
).implies({ rounds: 1, seconds: 600 });

interface Values extends Pick<Options, "rounds" | "maxRepeats">, shared.ComparisonValues {
  readonly case?: readonly string[];
  readonly seconds?: number;
  readonly aging?: number;
  readonly warmUp?: number;
  readonly quiet?: number;
  readonly pods?: number;
  readonly rate?: number;
  readonly compactEvery: number;
  readonly diskWrites?: true;
}

export interface Options extends shared.ComparisonOptions {
  readonly cases: readonly SteadyCase[];
  readonly rounds: number;
  readonly maxRepeats: number;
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
    .addOption(countOption("--seconds <n>", `measured time ${defaults("seconds")}`))
    .addOption(
      new Option("--aging <n>", `updates at full speed before the warm-up ${defaults("agingUpdates")}`).argParser(
        nonNegativeInteger,
      ),
    )
    .addOption(countOption("--warm-up <n>", `seconds of load before the measured time ${defaults("warmUpSeconds")}`))
    .addOption(countOption("--quiet <n>", "seconds without requests at the end of the case small (default: 300)"))
    .addOption(
      countOption("--rate <n>", "updates per second, instead of each case's own rate. The case idle stays idle"),
    )
    .addOption(
      countOption(
        "--pods <n>",
        `size of the store: pods, and a ReplicaSet and a lease for every 15 ${defaults("pods")}`,
      ),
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
  const nameParts = [
    ...(diskWrites ? ["disk-writes"] : []),
    ...(values.case ?? []),
    ...(rate === undefined ? [] : [`rate-${String(rate)}`]),
  ];
  return {
    ...values,
    cases: selectCases(command),
    compactEverySeconds: values.compactEvery,
    fileName: ["steady", ...nameParts].join("-"),
    contenders: [etcdContender(), ...shared.kvorumContenders(values)],
  };
}

/** Returns the cases that the parsed command asks for. */
export function selectCases(command: Command): readonly SteadyCase[] {
  const values = command.opts<Values>();
  const names = values.case ?? (values.diskWrites ? ["one"] : CASES.map(({ name }) => name));
  return names
    .flatMap((name) => CASES.filter((steadyCase) => steadyCase.name === name))
    .map((steadyCase) => withOverrides(steadyCase, values));
}

/** Applies the options to a case. They give no case a load or a quiet time that it lacks. */
function withOverrides(steadyCase: SteadyCase, { rate, pods, aging, warmUp, seconds, quiet }: Values): SteadyCase {
  return {
    ...steadyCase,
    rate: steadyCase.rate === 0 ? 0 : (rate ?? steadyCase.rate),
    pods: pods ?? steadyCase.pods,
    agingUpdates: steadyCase.rate === 0 ? 0 : (aging ?? steadyCase.agingUpdates),
    warmUpSeconds: warmUp ?? steadyCase.warmUpSeconds,
    seconds: seconds ?? steadyCase.seconds,
    quietSeconds: steadyCase.quietSeconds === 0 ? 0 : (quiet ?? steadyCase.quietSeconds),
  };
}

/** Describes an option's default, and the cases that have another one. */
function defaults(field: keyof Extent): string {
  const exceptions = CASES.filter((each) => each[field] !== DEFAULT_EXTENT[field]);
  const parts = [DEFAULT_EXTENT[field], ...exceptions.map((each) => `${String(each[field])} in ${each.name}`)];
  return `(default: ${parts.join(", ")})`;
}

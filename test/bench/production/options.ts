import { Command, Option } from "commander";
import { etcdContender } from "../shared/contender.ts";
import type { Workload } from "../shared/driver.ts";
import { countOption } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { NO_FOLDER } from "../shared/result-files.ts";
import { STEPS, type Step } from "./steps.ts";

const DESCRIPTION = `Runs the workloads of a Kubernetes control plane against one member each of etcd 3.7 and Kvorum, through etcd's Go client. The steps, in order:
${STEPS.map(({ name }) => `  ${name}`).join("\n")}

The stores are kept under TMPDIR. An error or a wrong result fails the run. The targets are in test/bench/production/targets.ts.
With --also COMMIT, the run also fails if a stable figure is more than a third worse than that commit's.`;

interface Values extends Workload, shared.ComparisonValues {
  readonly rounds: number;
  readonly maxRepeats: number;
  readonly only?: RegExp;
  readonly memoryLimit?: number;
  readonly apart?: true;
  readonly tls?: true;
}

export interface Options extends Workload, shared.ComparisonOptions {
  readonly rounds: number;
  readonly maxRepeats: number;
  readonly steps: readonly Step[];
  readonly memoryLimitMib: number | undefined;
  /** Whether each server runs all its steps before the next server starts. */
  readonly isApart: boolean;
  readonly hasTls: boolean;
}

/** Declares the subcommand and its options. */
export function productionCommand(): Command {
  return new Command("production")
    .summary("Kubernetes workloads on a filled store, beside etcd 3.7")
    .description(DESCRIPTION)
    .addOption(shared.keysOption(100_000))
    .addOption(shared.valueBytesOption(1024))
    .addOption(countOption("--seconds <n>", "length of each timed step", 6))
    .addOption(shared.roundsOption(3))
    .addOption(shared.MAX_REPEATS)
    .addOption(
      shared
        .patternOption("only the steps that match, and the steps that they need; writes nothing without --out")
        .implies({ out: NO_FOLDER }),
    )
    .addOption(shared.memoryLimitOption("of each Kvorum member"))
    .addOption(
      new Option(
        "--apart",
        "run all steps on one server before the next starts, for stores that do not fit on the machine together",
      ),
    )
    .option("--tls", "connect the clients with mutual TLS; has its own result files")
    .addOption(shared.SERVER)
    .addOption(shared.FLAGS)
    .addOption(shared.ALSO)
    .addOption(shared.OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  const steps = matchingSteps(values.only);
  if (steps.length === 0) command.error("error: --only matches no step. --help lists the steps");
  return {
    ...values,
    steps,
    contenders: [etcdContender(), ...shared.kvorumContenders(values, values.memoryLimit)],
    memoryLimitMib: values.memoryLimit,
    isApart: values.apart ?? false,
    hasTls: values.tls ?? false,
  };
}

function matchingSteps(pattern: RegExp | undefined): readonly Step[] {
  const matching = STEPS.filter(({ name }) => pattern?.test(name) ?? true);
  return STEPS.filter((step) => matching.includes(step) || matching.some(({ needs }) => needs.includes(step.name)));
}

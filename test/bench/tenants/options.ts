import { Command, Option } from "commander";
import { parseContender, type Contender } from "../shared/contender.ts";
import { countOption } from "../shared/numbers.ts";
import { OUT, SERVER } from "../shared/options.ts";
import { NO_FOLDER } from "../shared/result-files.ts";

const DESCRIPTION = `The benchmark has two parts:
  floods  A quiet tenant sends 100 Kubernetes updates a second: alone, and while another process floods the member with large
          lists, with watches and with puts. It runs on etcd 3.7, on Kvorum without limits and on Kvorum with limits.
  cpu     Kvorum's CPU time per put without a policy, with 1,000 tenants under quotas, and with every write audited. The
          members run at the same time in short rounds, and each ratio is the median of the rounds' ratios.

The default run takes about 6 minutes. An error other than a refusal of the flood fails the run.`;

const ONLY = new Option("--only <part>", "only this part; writes nothing without --out")
  .choices(["floods", "cpu"])
  .implies({ out: NO_FOLDER });
const TRIAL = new Option(
  "--trial",
  "a run of about a minute, which checks the setup and measures nothing reliably; writes nothing without --out",
).implies({ rounds: 1, seconds: 1, cpuRounds: 1, cpuSeconds: 1, out: NO_FOLDER });

interface Values extends Omit<Options, "isTrial" | "kvorum" | "before"> {
  readonly trial?: true;
  readonly server: string;
  readonly before?: string;
}

export interface Options {
  readonly only: "floods" | "cpu" | undefined;
  readonly rounds: number;
  readonly seconds: number;
  readonly cpuRounds: number;
  readonly cpuSeconds: number;
  /** Whether the warm-ups are cut short. */
  readonly isTrial: boolean;
  readonly kvorum: Contender;
  readonly before: Contender | undefined;
  readonly out: string;
}

/** Declares the subcommand and its options. */
export function tenantsCommand(): Command {
  return new Command("tenants")
    .summary("a quiet tenant beside a flooding one, with and without limits")
    .description(DESCRIPTION)
    .addOption(ONLY)
    .addOption(countOption("--rounds <n>", "rounds of the floods, each with fresh members", 2))
    .addOption(countOption("--seconds <n>", "measured time under each flood", 7))
    .addOption(countOption("--cpu-rounds <n>", "rounds of the CPU comparison", 8))
    .addOption(countOption("--cpu-seconds <n>", "length of such a round", 5))
    .addOption(TRIAL)
    .addOption(SERVER)
    .addOption(
      new Option(
        "--before <server>",
        "an earlier build, as for --server. The CPU time without a policy is compared with it",
      ),
    )
    .addOption(OUT);
}

export function readOptions(command: Command): Options {
  const { trial, server, before, ...values } = command.opts<Values>();
  return {
    ...values,
    isTrial: trial ?? false,
    kvorum: parseContender("Kvorum", server),
    before: before === undefined ? undefined : parseContender("earlier build", before),
  };
}

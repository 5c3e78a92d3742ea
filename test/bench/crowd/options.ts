import { Command } from "commander";
import { countOption } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { CASES, type CrowdCase } from "./cases.ts";
import { DEFAULT_AGENTS, MIN_AGENTS, sizesFor, type Sizes } from "./sizes.ts";

const DESCRIPTION = `Connects thousands of etcd's Go clients to three members of etcd 3.7 and of Kvorum in alternation, under mutual TLS. The cases are:
${CASES.map(({ name, title }) => `  ${name.padEnd(13)}${title}`).join("\n")}

Lost leases, missed events and failed calls are counted, and compared with etcd's. The targets are in test/bench/crowd/layout.ts.
With --also COMMIT, the run fails if a stable figure is more than a third worse than that commit's.`;

interface Values extends shared.ComparisonValues {
  readonly case?: readonly string[];
  readonly only?: shared.Side;
  readonly agents: number;
  readonly rounds: number;
}

export interface Options extends shared.ComparisonOptions {
  readonly cases: readonly CrowdCase[];
  readonly sizes: Sizes;
  readonly rounds: number;
  readonly fileName: string;
}

/** Declares the subcommand and its options. */
export function crowdCommand(): Command {
  return new Command("crowd")
    .summary("thousands of clients with leases and watches, beside etcd 3.7")
    .description(DESCRIPTION)
    .addOption(shared.caseOption("only this case", CASES))
    .addOption(shared.ONLY_SIDE)
    .addOption(
      countOption(
        "--agents <n>",
        "agents of the crowd. Fewer than the default also shrink the other cases",
        DEFAULT_AGENTS,
      ),
    )
    .addOption(shared.roundsOption(3))
    .addOption(shared.SERVER)
    .addOption(shared.FLAGS)
    .addOption(shared.ALSO)
    .addOption(shared.OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  const { agents, only } = values;
  if (agents < MIN_AGENTS) command.error(`error: --agents must be at least ${String(MIN_AGENTS)}`);
  const nameParts = [
    ...(values.case ?? []),
    ...(agents === DEFAULT_AGENTS ? [] : [`agents-${String(agents)}`]),
    ...(only ? [only] : []),
  ];
  return {
    ...values,
    cases: CASES.filter(({ name }) => values.case?.includes(name) ?? true),
    sizes: sizesFor(agents),
    fileName: ["crowd", ...nameParts].join("-"),
    contenders: shared.sideContenders(values, only),
  };
}

import { Command, Option } from "commander";
import { serverBinary, type ServerBinary } from "#/test/support/members/server-binary.ts";
import { countOption } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { CLIENT_KINDS, type ClientKind } from "./client-kinds.ts";
import { FAULTS, type Fault } from "./fault-list.ts";
import { MILD_CASES, type MildCase } from "./mild/cases.ts";

const DESCRIPTION = `Makes one of three members fail under a light load, and measures what the clients notice. The faults are:
${listing(FAULTS)}

These clients run at the same time:
${listing(CLIENT_KINDS)}

Each member has its own network namespace and loop device, so the run needs root. A lost or repeated write, a stale read or a
wrong watch event fails the run. The targets are in test/bench/faults/fault-list.ts.

With --mild, each of these cases runs once on a new cluster, and fails the run unless its assertions hold and a gateway
in front of the cluster takes no machine for dead:
${listing(MILD_CASES)}`;

interface Values extends Pick<Options, "rounds" | "seconds">, shared.ComparisonValues {
  readonly mild: boolean;
  readonly fault?: readonly string[];
  readonly client?: readonly string[];
  readonly only?: shared.Side;
  readonly verbose: boolean;
  readonly keep: boolean;
}

export interface Options extends shared.ComparisonOptions {
  readonly faults: readonly Fault[];
  readonly clients: readonly ClientKind[];
  /** The Kvorum whose gateway runs in front of both servers. */
  readonly gateway: ServerBinary;
  readonly rounds: number;
  readonly seconds: number;
  readonly isVerbose: boolean;
  readonly keepsLogs: boolean;
  readonly fileName: string;
}

export interface MildOptions extends Pick<
  Options,
  "contenders" | "gateway" | "out" | "isVerbose" | "keepsLogs" | "fileName"
> {
  readonly cases: readonly MildCase[];
}

/** Declares the subcommand and its options. */
export function faultsCommand(): Command {
  return new Command("faults")
    .summary("what clients notice of a failing member, beside etcd 3.7")
    .description(DESCRIPTION)
    .addOption(
      new Option("--mild", "run the mild faults instead").default(false).conflicts(["client", "rounds", "seconds"]),
    )
    .addOption(namesOption("--fault <a,b>", "only these faults, or these cases of --mild"))
    .addOption(namesOption("--client <a,b>", "only these clients"))
    .addOption(shared.ONLY_SIDE)
    .addOption(shared.roundsOption(3))
    .addOption(countOption("--seconds <n>", "duration of a lasting fault", 15))
    .option("--verbose", "print the failed calls by kind and error. With --mild, print every violation", false)
    .option("--keep", "keep the members' logs", false)
    .addOption(shared.SERVER)
    .addOption(shared.FLAGS)
    .addOption(shared.ALSO)
    .addOption(shared.OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  return {
    ...values,
    ...commonOptions("faults", values),
    faults: select(command, "--fault", FAULTS, values.fault),
    clients: select(command, "--client", CLIENT_KINDS, values.client),
  };
}

export function readMildOptions(command: Command): MildOptions {
  const values = command.opts<Values>();
  return { ...commonOptions("mild-faults", values), cases: select(command, "--fault", MILD_CASES, values.fault) };
}

function commonOptions(name: string, values: Values): Omit<MildOptions, "cases"> {
  const { fault = [], client = [], only } = values;
  return {
    out: values.out,
    gateway: serverBinary(values.server),
    isVerbose: values.verbose,
    keepsLogs: values.keep,
    fileName: [name, ...fault, ...client, ...(only ? [only] : [])].join("-"),
    contenders: shared.sideContenders(values, only),
  };
}

function namesOption(flags: string, description: string): Option {
  return new Option(flags, description).argParser((text) => [...new Set(text.split(","))]);
}

/** Returns the items that an option names, or all of them if it was not given. Exits if a name is unknown. */
function select<T extends { readonly name: string }>(
  command: Command,
  flag: string,
  items: readonly T[],
  names: readonly string[] | undefined,
): readonly T[] {
  const message = `error: each name in ${flag} must be one of ${items.map(({ name }) => name).join(", ")}`;
  return names?.map((name) => items.find((item) => item.name === name) ?? command.error(message)) ?? items;
}

function listing(items: readonly { readonly name: string; readonly title: string }[]): string {
  const width = Math.max(...items.map(({ name }) => name.length)) + 2;
  return items.map(({ name, title }) => `  ${name.padEnd(width)}${title}`).join("\n");
}

import { Command, InvalidArgumentError, Option } from "commander";
import { etcdContender } from "../shared/contender.ts";
import { countOption } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { CLIENT_KINDS, type ClientKind } from "./client-kinds.ts";
import { FAULTS, type Fault } from "./fault-list.ts";

const DESCRIPTION = `Makes one of three members fail under a light load, and measures what the clients notice. The faults are:
${listing(FAULTS)}

These clients run at the same time:
${listing(CLIENT_KINDS)}

Each member has its own network namespace and loop device, so the run needs root. A lost or repeated write, a stale read or a
wrong watch event fails the run. The targets are in test/bench/faults/fault-list.ts.`;

interface Values extends Pick<Options, "rounds" | "seconds">, shared.ComparisonValues {
  readonly fault?: readonly Fault[];
  readonly client?: readonly ClientKind[];
  readonly only?: "etcd" | "kvorum";
  readonly verbose: boolean;
  readonly keep: boolean;
}

export interface Options extends shared.ComparisonOptions {
  readonly faults: readonly Fault[];
  readonly clients: readonly ClientKind[];
  readonly rounds: number;
  readonly seconds: number;
  readonly isVerbose: boolean;
  readonly keepsLogs: boolean;
  readonly fileName: string;
}

/** Declares the subcommand and its options. */
export function faultsCommand(): Command {
  return new Command("faults")
    .summary("what clients notice of a failing member, beside etcd 3.7")
    .description(DESCRIPTION)
    .addOption(selectionOption("--fault <a,b>", "only these faults", FAULTS))
    .addOption(selectionOption("--client <a,b>", "only these clients", CLIENT_KINDS))
    .addOption(new Option("--only <server>", "only this side of the comparison").choices(["etcd", "kvorum"]))
    .addOption(shared.roundsOption(3))
    .addOption(countOption("--seconds <n>", "duration of a lasting fault", 15))
    .option("--verbose", "print the failed calls by kind and error", false)
    .option("--keep", "keep the members' logs", false)
    .addOption(shared.SERVER)
    .addOption(shared.FLAGS)
    .addOption(shared.ALSO)
    .addOption(shared.OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  const { fault, client, only } = values;
  const selected = [...(fault ?? []), ...(client ?? [])].map(({ name }) => name);
  return {
    ...values,
    faults: fault ?? FAULTS,
    clients: client ?? CLIENT_KINDS,
    isVerbose: values.verbose,
    keepsLogs: values.keep,
    fileName: ["faults", ...selected, ...(only ? [only] : [])].join("-"),
    contenders: [
      ...(only === "kvorum" ? [] : [etcdContender()]),
      ...(only === "etcd" ? [] : shared.kvorumContenders(values)),
    ],
  };
}

/** Declares an option whose value is the list of the items that it names. */
function selectionOption(flags: string, description: string, items: readonly { readonly name: string }[]): Option {
  return new Option(flags, description).argParser((text) =>
    [...new Set(text.split(","))].map((name) => {
      const item = items.find((each) => each.name === name);
      if (item) return item;
      throw new InvalidArgumentError(`Each must be one of ${items.map((each) => each.name).join(", ")}.`);
    }),
  );
}

function listing(items: readonly { readonly name: string; readonly title: string }[]): string {
  return items.map(({ name, title }) => `  ${name.padEnd(16)}${title}`).join("\n");
}

import { Command } from "commander";
import { etcdContender } from "../shared/contender.ts";
import { countOption } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { NO_FOLDER } from "../shared/result-files.ts";
import { FEATURES } from "./feature-list.ts";
import { rowsOf, type Row } from "./feature.ts";

const DESCRIPTION = `Times each feature on one member each of etcd 3.7 and Kvorum, and checks every result. Each feature has two rows, whose names end in ", small" and ", large". The features, in order:
${FEATURES.map(({ name }) => `  ${name}`).join("\n")}

The stores are kept under TMPDIR. An error or a wrong result fails the run. The targets are in test/bench/features/feature-list.ts.`;

interface Values extends shared.ComparisonValues {
  readonly rounds: number;
  readonly seed: number;
  readonly repeat: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly only?: RegExp;
}

export interface Options
  extends shared.ComparisonOptions, Pick<Values, "rounds" | "seed" | "repeat" | "keys" | "valueBytes"> {
  readonly rows: readonly Row[];
}

/** Declares the subcommand and its options. */
export function featuresCommand(): Command {
  return new Command("features")
    .summary("every feature through every interface, beside etcd 3.7")
    .description(DESCRIPTION)
    .addOption(shared.roundsOption(1))
    .addOption(countOption("--seed <n>", "the seed of the keys, the values, their sizes and their order", 1))
    .addOption(
      shared
        .patternOption("only the rows that match, as in '^(HashKV|snapshot), large'; writes nothing without --out")
        .implies({ out: NO_FOLDER }),
    )
    .addOption(countOption("--keys <n>", "keys in the store of the large rows", 100_000).implies({ out: NO_FOLDER }))
    .addOption(countOption("--value-bytes <n>", "mean size of a value", 300).implies({ out: NO_FOLDER }))
    .addOption(countOption("--repeat <n>", "run each row this often and report the last run, as for a profile", 1))
    .addOption(shared.SERVER)
    .addOption(shared.FLAGS)
    .addOption(shared.ALSO)
    .addOption(shared.OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  const rows = rowsOf(FEATURES).filter(({ name }) => values.only?.test(name) ?? true);
  if (rows.length === 0) command.error("error: --only matches no row. --help lists the features");
  return { ...values, rows, contenders: [etcdContender(), ...shared.kvorumContenders(values)] };
}

import { Command } from "commander";
import { etcdContender, parseContender } from "../shared/contender.ts";
import { countOption } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { CASES, type CoresCase } from "./cases.ts";

const DESCRIPTION = `Measures what limits one member on a machine with many cores: the CPU time of Kvorum's main thread, beside the whole time of etcd 3.7.
It also reports the rates, which compare the servers directly on a machine that has cores to spare for the clients. The cases are:
${CASES.map(({ name, title }) => `  ${name.padEnd(13)}${title}`).join("\n")}

The targets are in test/bench/cores/layout.ts.`;

const DEFAULT_THREADS = 2;

interface Values extends shared.ComparisonValues {
  readonly case?: readonly string[];
  readonly only?: shared.Side;
  readonly ioThreads: number;
  readonly seconds: number;
  readonly rounds: number;
}

export interface Options extends shared.ComparisonOptions {
  readonly cases: readonly CoresCase[];
  readonly ioThreads: number;
  readonly seconds: number;
  readonly rounds: number;
  readonly fileName: string;
}

/** Declares the subcommand and its options. */
export function coresCommand(): Command {
  return new Command("cores")
    .summary("one member with and without I/O threads, beside etcd 3.7")
    .description(DESCRIPTION)
    .addOption(shared.caseOption("only this case", CASES))
    .addOption(shared.ONLY_SIDE)
    .addOption(countOption("--io-threads <n>", "Kvorum's I/O threads", DEFAULT_THREADS))
    .addOption(countOption("--seconds <n>", "length of each measurement. Its warm-up takes three times as long", 3))
    .addOption(shared.roundsOption(3))
    .addOption(shared.SERVER)
    .addOption(shared.FLAGS)
    .addOption(shared.ALSO)
    .addOption(shared.OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  const { only, ioThreads, server, flags } = values;
  const withThreads = shared.kvorumContenders({ ...values, flags: `${flags} --io-threads=${String(ioThreads)}` });
  const withoutThreads = { ...parseContender("Without threads", `${server} ${flags}`), isReference: true };
  const threadsPart = ioThreads === DEFAULT_THREADS ? [] : [`threads-${String(ioThreads)}`];
  return {
    ...values,
    cases: CASES.filter(({ name }) => values.case?.includes(name) ?? true),
    fileName: ["cores", ...(values.case ?? []), ...threadsPart, ...(only ? [only] : [])].join("-"),
    contenders: [
      ...(only === "kvorum" ? [] : [etcdContender()]),
      ...(only === "etcd" ? [] : [...withThreads, withoutThreads]),
    ],
  };
}

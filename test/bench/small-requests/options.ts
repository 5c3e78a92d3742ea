import { Command, Option } from "commander";
import { positiveNumber } from "../shared/numbers.ts";
import { OUT, patternOption, roundsOption, SERVER } from "../shared/options.ts";

const DESCRIPTION = `Runs etcd's load generator against etcd and Kvorum in alternation, with fresh clusters in each round. It measures puts
of 16-byte keys and 256-byte values, and linearizable and serializable reads of one key, with 1 and 3 members and 1, 100 and
1000 clients on 1, 10 and 100 connections. Empty calls over the same transport give a ceiling. It also measures mutual
TLS, lists of 1000 keys, mixed transactions, watches, leases, STM, syncs per put, idle CPU, memory, startup time, and
writes while members are killed. The targets are in floors.ts and other-figures.ts of test/bench/small-requests.`;

export interface Options {
  readonly short: boolean;
  readonly rounds: number;
  readonly scale: number;
  readonly only?: RegExp;
  readonly server: string;
  readonly out: string;
}

/** Declares the subcommand and its options. */
export function smallRequestsCommand(): Command {
  return new Command("small-requests")
    .summary("small requests on a small store, beside etcd 3.6 (the default)")
    .description(DESCRIPTION)
    .addOption(
      new Option("--short", "one round of one member with 100 clients, and of one case of three members")
        .default(false)
        .implies({ rounds: 1 }),
    )
    .addOption(roundsOption(5))
    .addOption(
      new Option("--scale <factor>", "multiplies the requests of each run").argParser(positiveNumber).default(1),
    )
    .addOption(
      patternOption(
        'only matching cases, such as "1 put 100" (members, operation, clients) or "start|RSS"; writes nothing',
      ),
    )
    .addOption(SERVER)
    .addOption(OUT);
}

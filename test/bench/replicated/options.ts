import { Command } from "commander";
import { etcdContender } from "../shared/contender.ts";
import { gigabytesOption, largeValues, type Store } from "../shared/large-values.ts";
import { countOption } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";

const DESCRIPTION = `Measures a store of 10 KiB values beside etcd 3.7. It fills one member, and times a snapshot, a restore and a new member's
catch-up. The cluster then has three members. One follower is away for a while under 2 MB/s of puts. Last, 100 clients
saturate the cluster with Kubernetes updates, beside a watcher on each member and through a compaction.

The stores are kept under TMPDIR. A failed request, a lost watch event or a missing key fails the run.`;

interface Values extends Pick<Options, "seconds" | "absence" | "rounds">, shared.ComparisonValues {
  readonly gb: number;
}

export interface Options extends shared.ComparisonOptions {
  readonly store: Store;
  readonly seconds: number;
  /** The seconds for which the follower is away. */
  readonly absence: number;
  readonly rounds: number;
  readonly fileName: string;
}

/** Declares the subcommand and its options. */
export function replicatedCommand(): Command {
  return new Command("replicated")
    .summary("copies of a large store, and three members under load")
    .description(DESCRIPTION)
    .addOption(gigabytesOption(3))
    .addOption(
      countOption("--seconds <n>", "length of the updates' warm-up, and of their time before the compaction", 10),
    )
    .addOption(countOption("--absence <n>", "seconds for which the follower is away", 45))
    .addOption(shared.roundsOption(3))
    .addOption(shared.SERVER)
    .addOption(shared.FLAGS)
    .addOption(shared.ALSO)
    .addOption(shared.OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  return {
    ...values,
    store: largeValues(values.gb),
    fileName: `replicated-${String(values.gb)}gb`,
    contenders: [etcdContender(), ...shared.kvorumContenders(values)],
  };
}

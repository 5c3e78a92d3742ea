import { Command, Option } from "commander";
import { MemoryCgroup } from "../../support/processes/memory-cgroup.ts";
import { LARGEST } from "../growth/axes/largest.ts";
import { largeValues, type Store } from "../growth/filled-store.ts";
import { countOption, positiveNumber } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { limitSuffix } from "../shared/result-files.ts";

/** The values of the store that has as many rows as the large one. They are still large enough for value files. */
export const SMALL_VALUE_BYTES = 2100;

const DESCRIPTION = `Measures a large store that is in use, on one member of Kvorum. It fills the member with values of 10 KiB and with the
objects of the steady benchmark, kills it, evicts its files from the page cache, and starts it in a memory cgroup. Then it
times a compaction of the idle member, and runs the steady load with regular compactions. Before all that, it times the same
restart and compaction with as many values of ${String(SMALL_VALUE_BYTES)} bytes.

The stores are kept under TMPDIR. Bytes read and written are the count of its device, so the machine must be otherwise
idle. A failed request, a lost watch event or a missing key fails the run.`;

interface Values extends Pick<Options, "seconds" | "rate" | "largeRate" | "pods">, shared.ComparisonValues {
  readonly gb?: number;
  readonly memoryLimit: number;
  readonly compactEvery: number;
}

export interface Options extends shared.ComparisonOptions {
  /** The large values. */
  readonly store: Store;
  readonly memoryLimitMib: number;
  readonly seconds: number;
  readonly compactEverySeconds: number;
  readonly rate: number;
  readonly largeRate: number;
  readonly pods: number;
  readonly fileName: string;
}

/** Declares the subcommand and its options. */
export function largeCommand(): Command {
  return new Command("large")
    .summary("a large store under steady traffic and a memory limit")
    .description(DESCRIPTION)
    .addOption(
      new Option("--gb <n>", "GB of 10 KiB values (default: half of the free disk, at most 100)").argParser(
        positiveNumber,
      ),
    )
    .addOption(shared.memoryLimitOption("after the restart", 2048))
    .addOption(countOption("--seconds <n>", "measured time of the load", 900))
    .addOption(
      countOption("--compact-every <n>", "seconds between compactions. The first comes after half of that time", 300),
    )
    .addOption(countOption("--rate <n>", "updates per second of the steady load", 500))
    .addOption(countOption("--large-rate <n>", "additional updates per second of random 10 KiB values", 20))
    .addOption(countOption("--pods <n>", "pods of the steady load", 30_000))
    .addOption(shared.SERVER)
    .addOption(shared.FLAGS)
    .addOption(shared.ALSO)
    .addOption(shared.OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  const { gb = Number(LARGEST.defaultPoints()[0]), memoryLimit, compactEvery } = values;
  if (compactEvery > values.seconds) command.error("error: --compact-every must not exceed --seconds");
  // If this machine cannot set the memory limit, fail before anything is measured.
  new MemoryCgroup(memoryLimit)[Symbol.dispose]();
  return {
    ...values,
    store: largeValues(gb),
    memoryLimitMib: memoryLimit,
    compactEverySeconds: compactEvery,
    fileName: `large-${String(gb)}gb${limitSuffix(memoryLimit)}`,
    contenders: shared.kvorumContenders(values),
  };
}

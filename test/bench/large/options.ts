import { Command } from "commander";
import { MemoryCgroup } from "#/test/support/processes/memory-cgroup.ts";
import { freeBytes } from "../shared/disk.ts";
import { gigabytesOption, largeValues, type Store } from "../shared/large-values.ts";
import { countOption } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { limitSuffix } from "../shared/result-files.ts";

const MAX_DEFAULT_GB = 100;

const DESCRIPTION = `Measures a large store that is in use, on one member of Kvorum. It imports generated values of 10 KiB, and adds the
objects of the steady benchmark. Several times, it kills the member, evicts its files from the page cache, and starts it in a
memory cgroup. It then runs the steady load with regular compactions, restarts the member once more, and defragments it.

The stores are kept under TMPDIR. Bytes read and written are the count of its device, so the machine must be otherwise
idle. A failed request, a lost watch event or a missing key fails the run.`;

interface Values
  extends
    Pick<Options, "seconds" | "rate" | "largeRate" | "pods" | "compression" | "keep" | "restarts">,
    shared.ComparisonValues {
  readonly gb: number;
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
  readonly compression: number;
  readonly keep?: string;
  readonly restarts: number;
  readonly fileName: string;
}

/** Declares the subcommand and its options. */
export function largeCommand(): Command {
  const defaultGb = Math.max(1, Math.min(MAX_DEFAULT_GB, Math.floor(freeBytes() / 2e9)));
  return new Command("large")
    .summary("a large store under steady traffic and a memory limit")
    .description(DESCRIPTION)
    .addOption(gigabytesOption(defaultGb, "half of the free disk, at most 100"))
    .addOption(countOption("--compression <n>", "the factor by which the values compress", 4))
    .option("--keep <name>", "keep the store in this folder of TMPDIR, and use it again in later runs")
    .addOption(countOption("--restarts <n>", "restarts before the load; the median is reported", 3))
    .addOption(shared.memoryLimitOption("after the restart", 3072))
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
  const { gb, memoryLimit, compactEvery } = values;
  if (compactEvery > values.seconds) command.error("error: --compact-every must not exceed --seconds");
  if (values.keep !== undefined && values.also)
    command.error("error: --keep has one store, so it cannot be used with --also");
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

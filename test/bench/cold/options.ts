import { Command } from "commander";
import { MemoryCgroup } from "../../support/processes/memory-cgroup.ts";
import { etcdContender } from "../shared/contender.ts";
import type { Workload } from "../shared/driver.ts";
import { countOption } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { READ_STEPS, type ReadStep } from "./read-steps.ts";

/** After a restart, etcd holds its log since the last snapshot in memory. By default, that log would exceed the limit. */
const ETCD_FLAGS = "--snapshot-count=200";

const DESCRIPTION = `Measures a store that is larger than the memory, on one member each of etcd 3.7 and Kvorum in alternation. It fills the
member, stops it, evicts its files from the page cache, and starts it in a memory cgroup. Then it measures random gets,
namespace lists and HashKV through etcd's Go client. etcd runs with ${ETCD_FLAGS}.

The stores are kept under TMPDIR. Bytes read and written are the count of its device, so the machine must be otherwise
idle. An error or a wrong result fails the run. The targets are in test/bench/cold/layout.ts.`;

interface Values extends Workload, shared.ComparisonValues {
  readonly memoryLimit: number;
  readonly case?: readonly string[];
  readonly rounds: number;
}

export interface Options extends Workload, shared.ComparisonOptions {
  readonly memoryLimitMib: number;
  readonly reads: readonly ReadStep[];
  readonly rounds: number;
}

/** Declares the subcommand and its options. */
export function coldCommand(): Command {
  return new Command("cold")
    .summary("a store that is larger than the memory, beside etcd 3.7")
    .description(DESCRIPTION)
    .addOption(shared.keysOption(300_000))
    .addOption(shared.valueBytesOption(10_240))
    .addOption(shared.memoryLimitOption("after the restart", 1024))
    .addOption(shared.caseOption("after the restart, only this read", READ_STEPS))
    .addOption(countOption("--seconds <n>", "length of the gets and of the lists", 20))
    .addOption(shared.roundsOption(3))
    .addOption(shared.SERVER)
    .addOption(shared.FLAGS)
    .addOption(shared.ALSO)
    .addOption(shared.OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  // If this machine cannot set the memory limit, fail before etcd is downloaded or anything is measured.
  new MemoryCgroup(values.memoryLimit)[Symbol.dispose]();
  return {
    ...values,
    memoryLimitMib: values.memoryLimit,
    reads: READ_STEPS.filter(({ name }) => values.case?.includes(name) ?? true),
    contenders: [etcdContender(ETCD_FLAGS), ...shared.kvorumContenders(values)],
  };
}

import { parseArgs } from "node:util";
import { MemoryCgroup } from "../../support/processes/memory-cgroup.ts";
import { positiveInteger } from "../shared/command.ts";
import {
  COMPARISON_HELP,
  COMPARISON_OPTIONS,
  comparisonOptions,
  type ComparisonOptions,
} from "../shared/comparison-options.ts";
import type { Workload } from "../shared/driver.ts";
import { parseValueBytes } from "../production/options.ts";
import { READ_STEPS, type ReadStep } from "./read-steps.ts";

/** After a restart, etcd holds its log since the last snapshot in memory. By default, that log would exceed the limit. */
const ETCD_FLAGS = "--snapshot-count=200";
const CASE_NAMES = READ_STEPS.map(({ name }) => name).join(", ");

const HELP = `npm run bench -- cold [options]

Measures a store that is larger than the memory, on one member each of etcd 3.7 and Kvorum in alternation. It fills the
member, stops it, evicts its files from the page cache, and starts it in a memory cgroup. Then it measures random gets,
namespace lists and HashKV through etcd's Go client. etcd runs with ${ETCD_FLAGS}. Needs root and cgroup v1.

  --keys N           keys in the store (default 300000)
  --value-bytes N    size of each value (default 10240)
  --memory-limit N   the limit after the restart in MiB, page cache included (default 1024)
  --case NAME        after the restart, only this read: ${CASE_NAMES}. Repeatable (default: all)
  --seconds N        length of the gets and of the lists (default 20)
  --rounds N         number of rounds, each with fresh members; the median is reported (default 3)
${COMPARISON_HELP}

The stores are kept under TMPDIR. Bytes read and written are the count of its device, so the machine must be otherwise
idle. An error or a wrong result fails the run. A missed target (test/bench/cold/layout.ts) does not.
`;

const OPTIONS = {
  keys: { type: "string", default: "300000" },
  "value-bytes": { type: "string", default: "10240" },
  "memory-limit": { type: "string", default: "1024" },
  case: { type: "string", multiple: true },
  seconds: { type: "string", default: "20" },
  rounds: { type: "string", default: "3" },
  ...COMPARISON_OPTIONS,
} as const;

export interface Options extends Workload, ComparisonOptions {
  readonly memoryLimitMib: number;
  readonly reads: readonly ReadStep[];
  readonly rounds: number;
}

/** Parses the arguments after "cold". With --help, it prints the help text and exits the process. */
export function parseOptions(args: readonly string[]): Options {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    process.exit(0);
  }
  const reads = READ_STEPS.filter(({ name }) => values.case?.includes(name) ?? true);
  if (reads.length < new Set(values.case).size) throw new Error(`--case must be one of ${CASE_NAMES}`);
  const memoryLimitMib = positiveInteger("memory-limit", values["memory-limit"]);
  // If this machine cannot set the memory limit, fail before etcd is downloaded or anything is measured.
  new MemoryCgroup(memoryLimitMib)[Symbol.dispose]();
  return {
    keys: positiveInteger("keys", values.keys),
    valueBytes: parseValueBytes(values["value-bytes"]),
    memoryLimitMib,
    reads,
    seconds: positiveInteger("seconds", values.seconds),
    rounds: positiveInteger("rounds", values.rounds),
    ...comparisonOptions(values, ETCD_FLAGS),
  };
}

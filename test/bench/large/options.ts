import { parseArgs } from "node:util";
import { MemoryCgroup } from "../../support/processes/memory-cgroup.ts";
import { LARGEST } from "../growth/axes/largest.ts";
import { largeValues, type Store } from "../growth/filled-store.ts";
import { limitSuffix, positiveInteger } from "../shared/command.ts";
import {
  COMPARISON_HELP,
  COMPARISON_OPTIONS,
  comparisonOptions,
  type ComparisonOptions,
} from "../shared/comparison-options.ts";

/** The values of the store that has as many rows as the large one. They are still large enough for value files. */
export const SMALL_VALUE_BYTES = 2100;

const HELP = `npm run bench -- large [options]

Measures a large store that is in use, on one member of Kvorum. It fills the member with values of 10 KiB and with the
objects of the steady benchmark, kills it, evicts its files from the page cache, and starts it in a memory cgroup. Then it
times a compaction of the idle member, and runs the steady load with regular compactions. Before all that, it times the same
restart and compaction with as many values of ${String(SMALL_VALUE_BYTES)} bytes. Needs root and cgroup v1.

  --gb N             GB of 10 KiB values (default half of the free disk, at most 100)
  --memory-limit N   the limit after the restart in MiB, page cache included (default 2048)
  --seconds N        measured time of the load (default 900)
  --compact-every N  seconds between compactions. The first comes after half of that time (default 300)
  --rate N           updates per second of the steady load (default 500)
  --large-rate N     additional updates per second of random 10 KiB values (default 20)
  --pods N           pods of the steady load (default 30000)
${COMPARISON_HELP}

The stores are kept under TMPDIR. Bytes read and written are the count of its device, so the machine must be otherwise
idle. A failed request, a lost watch event or a missing key fails the run.
`;

const OPTIONS = {
  gb: { type: "string" },
  "memory-limit": { type: "string", default: "2048" },
  seconds: { type: "string", default: "900" },
  "compact-every": { type: "string", default: "300" },
  rate: { type: "string", default: "500" },
  "large-rate": { type: "string", default: "20" },
  pods: { type: "string", default: "30000" },
  ...COMPARISON_OPTIONS,
} as const;

export interface Options extends ComparisonOptions {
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

/** Parses the arguments after "large". With --help, it prints the help text and exits the process. */
export function parseOptions(args: readonly string[]): Options {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    process.exit(0);
  }
  const gigabytes = Number(values.gb ?? LARGEST.defaultPoints()[0]);
  if (!Number.isFinite(gigabytes) || gigabytes <= 0) throw new Error("--gb must be a positive number");
  const memoryLimitMib = positiveInteger("memory-limit", values["memory-limit"]);
  const seconds = positiveInteger("seconds", values.seconds);
  const compactEverySeconds = positiveInteger("compact-every", values["compact-every"]);
  if (compactEverySeconds > seconds) throw new Error("--compact-every must not exceed --seconds");
  // If this machine cannot set the memory limit, fail before anything is measured.
  new MemoryCgroup(memoryLimitMib)[Symbol.dispose]();
  const { contenders, out } = comparisonOptions(values);
  return {
    store: largeValues(gigabytes),
    memoryLimitMib,
    seconds,
    compactEverySeconds,
    rate: positiveInteger("rate", values.rate),
    largeRate: positiveInteger("large-rate", values["large-rate"]),
    pods: positiveInteger("pods", values.pods),
    fileName: `large-${String(gigabytes)}gb${limitSuffix(memoryLimitMib)}`,
    // The first contender is etcd, which this benchmark does not run.
    contenders: contenders.slice(1),
    out,
  };
}

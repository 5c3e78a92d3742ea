import { parseArgs } from "node:util";
import { positiveInteger } from "../shared/command.ts";
import {
  COMPARISON_HELP,
  COMPARISON_OPTIONS,
  comparisonOptions,
  type ComparisonOptions,
} from "../shared/comparison-options.ts";
import { CASES, type SteadyCase } from "./cases.ts";

const HELP = `npm run bench -- steady [options]

Sends Kubernetes traffic at a fixed rate to etcd 3.7 and Kvorum in alternation, through etcd's Go client: updates, watches,
lists and compactions. Latency counts from the time at which a request was due. The cases are:
${CASES.map(({ name, title, rate }) => `  ${name.padEnd(19)}${title}; ${String(rate)} updates per second`).join("\n")}

  --case NAME        only this case. Repeatable (default: all)
  --rounds N         number of rounds, each with fresh members (default 3)
  --seconds N        measured time (default 40)
  --warm-up N        seconds of load before the measured time (default 15)
  --rate N           updates per second, instead of each case's own rate
  --pods N           size of the store: N pods of 6 KB, and a node and a lease for every 15 pods (default 30000)
  --compact-every N  seconds between compactions (default 20)
  --disk-writes      a run that is long enough to include garbage collection in the disk writes. It changes the defaults
                     to --case one --rounds 1 --seconds 600, and has its own result files
${COMPARISON_HELP}

The stores are kept under TMPDIR. Disk writes are the count of its device, so the machine must be otherwise idle.
A failed request or a lost watch event fails the run. A missed target (test/bench/steady/layout.ts) does not.
`;

const OPTIONS = {
  case: { type: "string", multiple: true },
  rounds: { type: "string" },
  seconds: { type: "string" },
  "warm-up": { type: "string", default: "15" },
  rate: { type: "string" },
  pods: { type: "string", default: "30000" },
  "compact-every": { type: "string", default: "20" },
  "disk-writes": { type: "boolean", default: false },
  ...COMPARISON_OPTIONS,
} as const;

const DEFAULTS = { case: CASES.map(({ name }) => name), rounds: "3", seconds: "40" };
const DISK_WRITES_DEFAULTS = { case: ["one"], rounds: "1", seconds: "600" };

export interface Options extends ComparisonOptions {
  readonly cases: readonly SteadyCase[];
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
  readonly pods: number;
  readonly compactEverySeconds: number;
  readonly fileName: string;
}

/** Parses the arguments after "steady". With --help, it prints the help text and exits the process. */
export function parseOptions(args: readonly string[]): Options {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    process.exit(0);
  }
  const defaults = values["disk-writes"] ? DISK_WRITES_DEFAULTS : DEFAULTS;
  const rate = values.rate === undefined ? undefined : positiveInteger("rate", values.rate);
  const nameParts = [
    ...(values["disk-writes"] ? ["disk-writes"] : []),
    ...new Set(values.case),
    ...(rate === undefined ? [] : [`rate-${String(rate)}`]),
  ];
  return {
    cases: [...new Set(values.case ?? defaults.case)].map((name) => findCase(name, rate)),
    rounds: positiveInteger("rounds", values.rounds ?? defaults.rounds),
    seconds: positiveInteger("seconds", values.seconds ?? defaults.seconds),
    warmUpSeconds: positiveInteger("warm-up", values["warm-up"]),
    pods: positiveInteger("pods", values.pods),
    compactEverySeconds: positiveInteger("compact-every", values["compact-every"]),
    fileName: ["steady", ...nameParts].join("-"),
    ...comparisonOptions(values),
  };
}

function findCase(name: string, rate: number | undefined): SteadyCase {
  const found = CASES.find((steadyCase) => steadyCase.name === name);
  if (!found) throw new Error(`--case must be one of ${DEFAULTS.case.join(", ")}`);
  return { ...found, rate: rate ?? found.rate };
}

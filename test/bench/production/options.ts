import { join } from "node:path";
import { parseArgs } from "node:util";
import { SERVER_HELP } from "../../support/members/server-binary.ts";
import { positiveInteger } from "../shared/command.ts";
import { parseContender, type Contender } from "../shared/contender.ts";
import type { Workload } from "../shared/driver.ts";
import { STEPS, type Step } from "./steps.ts";

const HELP = `npm run bench -- production [options]

Runs the workloads of a Kubernetes control plane against one member each of etcd 3.7 and Kvorum, through etcd's Go client.
The steps, in order: ${STEPS.map(({ name }) => `\n  ${name}`).join("")}

  --keys N          keys in the store (default 100000)
  --value-bytes N   size of each value (default 1024)
  --seconds N       length of each timed step (default 6)
  --rounds N        number of rounds, each with fresh members; the median is reported (default 1)
  --only REGEXP     only the steps that match, and the steps that they need
  --server NAME     ${SERVER_HELP}
  --flags=FLAGS     extra flags for that server, as in --flags="--backend-batch-limit=100 --backend-batch-interval=10ms"
  --also SERVER     one more column: a name or path as for --server, followed by its own flags. Repeatable. Examples:
                    --also ../before/dist/bin/etcd --also "kvorum --backend-batch-limit=100"
  --memory-limit N  run each Kvorum member in a cgroup of N MiB, page cache included. Needs cgroup v1 and root
  --apart           run all steps on one server before the next starts, for stores that do not fit on the machine together
  --out FOLDER      where to write Markdown and JSON; "none" writes nothing (default test/bench/results, or none with --only)

The stores are kept under TMPDIR. An error or a wrong result fails the run. A missed target (test/bench/production/targets.ts) does not.
`;

const OPTIONS = {
  keys: { type: "string", default: "100000" },
  "value-bytes": { type: "string", default: "1024" },
  seconds: { type: "string", default: "6" },
  rounds: { type: "string", default: "1" },
  only: { type: "string" },
  server: { type: "string", default: "kvorum" },
  flags: { type: "string", default: "" },
  also: { type: "string", multiple: true },
  "memory-limit": { type: "string" },
  apart: { type: "boolean", default: false },
  out: { type: "string" },
  help: { type: "boolean", default: false },
} as const;

/** The maximum value size. A transaction of 100 values of this size fits within the default --max-request-bytes. */
const MAX_VALUE_BYTES = 15_000;

export interface Options extends Workload {
  readonly rounds: number;
  readonly steps: readonly Step[];
  /** The servers to compare. etcd comes first. */
  readonly contenders: readonly Contender[];
  readonly memoryLimitMib: number | undefined;
  /** Whether each server runs all its steps before the next server starts. */
  readonly isApart: boolean;
  readonly out: string | undefined;
}

/** Parses the arguments after "production". With --help, it prints the help text and exits the process. */
export function parseOptions(args: readonly string[]): Options {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    process.exit(0);
  }
  const count = (name: "keys" | "seconds" | "rounds"): number => positiveInteger(name, values[name]);
  const limit = values["memory-limit"];
  const memoryLimitMib = limit === undefined ? undefined : positiveInteger("memory-limit", limit);
  const out = values.out ?? (values.only === undefined ? join(import.meta.dirname, "../results") : "none");
  return {
    keys: count("keys"),
    valueBytes: parseValueBytes(values["value-bytes"]),
    seconds: count("seconds"),
    rounds: count("rounds"),
    steps: matchingSteps(new RegExp(values.only ?? "")),
    contenders: [
      parseContender("etcd", "etcd-3.7"),
      parseContender("Kvorum", `${values.server} ${values.flags}`, memoryLimitMib),
      ...(values.also ?? []).map((text, index) => parseContender(`Kvorum ${String(index + 2)}`, text, memoryLimitMib)),
    ],
    memoryLimitMib,
    isApart: values.apart,
    out: out === "none" ? undefined : out,
  };
}

/** Parses --value-bytes, and throws if the fill cannot write values of that size. */
export function parseValueBytes(text: string): number {
  const valueBytes = positiveInteger("value-bytes", text);
  if (valueBytes <= MAX_VALUE_BYTES) return valueBytes;
  throw new Error(`--value-bytes must be at most ${String(MAX_VALUE_BYTES)}, so that 100 puts fit in one request`);
}

function matchingSteps(pattern: RegExp): readonly Step[] {
  const matching = STEPS.filter(({ name }) => pattern.test(name));
  if (matching.length === 0) throw new Error("--only matches no step. --help lists the steps");
  return STEPS.filter((step) => matching.includes(step) || matching.some(({ needs }) => needs.includes(step.name)));
}

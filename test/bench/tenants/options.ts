import { join } from "node:path";
import { parseArgs } from "node:util";
import { SERVER_HELP } from "../../support/members/server-binary.ts";
import { positiveInteger } from "../shared/command.ts";
import { parseContender, type Contender } from "../shared/contender.ts";

const HELP = `npm run bench -- tenants [options]

floods  A quiet tenant sends 100 Kubernetes updates a second: alone, and while another process floods the member with large
        lists, with watches and with puts. It runs on etcd 3.7, on Kvorum without limits and on Kvorum with limits.
cpu     Kvorum's CPU time per put without a policy, with 1,000 tenants under quotas, and with every write audited. The
        members run at the same time in short rounds, and each ratio is the median of the rounds' ratios.

  --only PART       "floods" or "cpu"
  --rounds N        rounds of the floods, each with fresh members (default 2)
  --seconds N       measured time under each flood (default 7)
  --cpu-rounds N    rounds of the CPU comparison (default 8)
  --cpu-seconds N   length of such a round (default 5)
  --trial           a run of about a minute, which checks the setup and measures nothing reliably; writes nothing
  --server NAME     ${SERVER_HELP}
  --before SERVER   an earlier build, as for --server. The CPU time without a policy is compared with it
  --out FOLDER      where to write Markdown and JSON; "none" writes nothing (default test/bench/results, or none with --only)

The default run takes about 6 minutes. An error other than a refusal of the flood fails the run. A missed target does not.
`;

const OPTIONS = {
  only: { type: "string" },
  rounds: { type: "string" },
  seconds: { type: "string" },
  "cpu-rounds": { type: "string" },
  "cpu-seconds": { type: "string" },
  trial: { type: "boolean", default: false },
  server: { type: "string", default: "kvorum" },
  before: { type: "string" },
  out: { type: "string" },
  help: { type: "boolean", default: false },
} as const;

const DEFAULTS = { rounds: "2", seconds: "7", "cpu-rounds": "8", "cpu-seconds": "5" };
const TRIAL_DEFAULTS = { rounds: "1", seconds: "1", "cpu-rounds": "1", "cpu-seconds": "1" };

export interface Options {
  readonly only: "floods" | "cpu" | undefined;
  readonly rounds: number;
  readonly seconds: number;
  readonly cpuRounds: number;
  readonly cpuSeconds: number;
  /** Whether the warm-ups are cut short. */
  readonly isTrial: boolean;
  readonly kvorum: Contender;
  readonly before: Contender | undefined;
  readonly out: string | undefined;
}

/** Parses the arguments after "tenants". With --help, it prints the help text and exits the process. */
export function parseOptions(args: readonly string[]): Options {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    process.exit(0);
  }
  const { only, trial } = values;
  if (only !== undefined && only !== "floods" && only !== "cpu") throw new Error('--only must be "floods" or "cpu"');
  const count = (name: keyof typeof DEFAULTS): number =>
    positiveInteger(name, values[name] ?? (trial ? TRIAL_DEFAULTS : DEFAULTS)[name]);
  const out = values.out ?? (trial || only ? "none" : join(import.meta.dirname, "../results"));
  return {
    only,
    rounds: count("rounds"),
    seconds: count("seconds"),
    cpuRounds: count("cpu-rounds"),
    cpuSeconds: count("cpu-seconds"),
    isTrial: trial,
    kvorum: parseContender("Kvorum", values.server),
    before: values.before === undefined ? undefined : parseContender("earlier build", values.before),
    out: out === "none" ? undefined : out,
  };
}

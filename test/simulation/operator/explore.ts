import type { FaultKind } from "./faults.ts";
import { DEFAULT_FAULTS, FORESEEABLE_FAULTS, type Run, runAndReport } from "./runs.ts";
import { parseNumber, seedOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";

const KINDS = [...new Set([...DEFAULT_FAULTS, ...FORESEEABLE_FAULTS, "operator cut off"])];

const values = suiteCommand(
  "explore",
  `Explores every state that a cluster can reach under the operator's planner: every order of environment events and operator
steps, with the given number of faults at any point. Prints a trace and exits with 1 if an invariant is violated, or if the
cluster does not reach its desired state after the faults stop. Without options, explores clusters of 1 to 7 members.`,
)
  .option("--members <n>", "size of the cluster, 1 to 7", parseNumber)
  .option("--faults <n>", "maximum number of faults in one sequence of events", parseNumber, 1)
  .option(
    "--removed <how>",
    "behavior of a removed member's process: tell (report it, as Kvorum does) or crash; default: both",
  )
  .option("--kinds <a,b>", `only these faults: ${KINDS.join(", ")}`)
  .option("--restored", "start with a request for an in-place restore, and add the faults of a restore", false)
  .option("--adopted", "start with the volumes that a deleted cluster left behind", false)
  .option("--recovered", "start without a quorum, and with a survivor named in spec.recovery", false)
  .option("--nodes", "cross every operation, or with --recovered the recovery, with dead and cordoned nodes", false)
  .option("--damaged", "cross every operation with damaged members, and with an operator that is cut off", false)
  .option("--courses <n>", "run N random walks, for state spaces that are too large to explore fully", parseNumber)
  .addOption(seedOption("seed of the random walks"))
  .parse()
  .opts();

/**
 * The default runs, which take minutes on one core and two gigabytes of memory. Three members with three faults would
 * take ten minutes and eight gigabytes.
 */
const DEFAULT_RUNS: readonly (readonly [members: number, faults: number])[] = [
  [1, 5],
  [2, 3],
  [3, 2],
  [5, 1],
  [7, 1],
];

const verdicts = new Verdicts();
await verdicts.conclude(runAll);

function runAll(): void {
  const sizes = values.members === undefined ? DEFAULT_RUNS : [[values.members, values.faults] as const];
  const unknownKind = values.kinds?.split(",").find((kind) => !KINDS.some((knownKind) => knownKind === kind));
  if (unknownKind !== undefined)
    throw new Error(`--kinds: unknown fault "${unknownKind}"; valid faults: ${KINDS.join(", ")}`);
  const behaviorsByFlag: Readonly<Record<string, readonly Run["removed"][]>> = { tell: ["Tell"], crash: ["Crash"] };
  const behaviors = behaviorsByFlag[values.removed ?? ""] ?? ["Tell", "Crash"];
  const kinds = (values.kinds?.split(",") as FaultKind[] | undefined) ?? DEFAULT_FAULTS;
  const randomWalks = values.courses === undefined ? undefined : { count: values.courses, seed: values.seed };
  for (const [members, faults] of sizes) {
    for (const removed of behaviors) {
      const { restored, adopted, recovered, nodes, damaged } = values;
      const { states } = runAndReport(
        { members, faults, removed, restored, adopted, recovered, nodes, damaged },
        kinds,
        randomWalks,
      );
      verdicts.check(states > 0, `${states} states of ${members} members have no violation`);
    }
  }
}

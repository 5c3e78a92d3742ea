import { parseArgs } from "node:util";
import type { FaultKind } from "./faults.ts";
import { DEFAULT_FAULTS, FORESEEABLE_FAULTS, type Run, runAndReport } from "./runs.ts";
import { Violation } from "./violation.ts";

const KINDS = [...new Set([...DEFAULT_FAULTS, ...FORESEEABLE_FAULTS])];

const HELP = `node test/simulation/operator/explore.ts [options]

Explores every state that a cluster can reach under the operator's planner: every order of environment events and operator
steps, with the given number of faults at any point. Prints a trace and exits with 1 if an invariant is violated, or if the
cluster does not reach its desired state after the faults stop. Without options, explores clusters of 1 to 7 members.

  --members N     size of the cluster, 1 to 7
  --faults N      maximum number of faults in one sequence of events
  --removed HOW   behavior of a removed member's process: tell (report it, as Kvorum does) or crash; default: both
  --kinds A,B     only these faults: ${KINDS.join(", ")}
  --restored      start with a request for an in-place restore, and add the faults of a restore
  --adopted       start with the volumes that a deleted cluster left behind
  --recovered     start without a quorum, and with a survivor named in spec.recovery
  --courses N     run N random walks, for state spaces that are too large to explore fully
  --seed N        seed of the random walks; default: 1
  --help          this text
`;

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

const { values } = parseArgs({
  options: {
    members: { type: "string" },
    faults: { type: "string", default: "1" },
    removed: { type: "string" },
    kinds: { type: "string" },
    restored: { type: "boolean", default: false },
    adopted: { type: "boolean", default: false },
    recovered: { type: "boolean", default: false },
    courses: { type: "string" },
    seed: { type: "string", default: "1" },
    help: { type: "boolean", default: false },
  },
});

if (values.help) process.stdout.write(HELP);
else process.exitCode = runAll();

function runAll(): number {
  const sizes =
    values.members === undefined ? DEFAULT_RUNS : [[Number(values.members), Number(values.faults)] as const];
  const unknownKind = values.kinds?.split(",").find((kind) => !KINDS.some((knownKind) => knownKind === kind));
  if (unknownKind !== undefined) {
    console.error(`--kinds: unknown fault "${unknownKind}"; valid faults: ${KINDS.join(", ")}`);
    return 2;
  }
  const behaviorsByFlag: Readonly<Record<string, readonly Run["removed"][]>> = { tell: ["Tell"], crash: ["Crash"] };
  const behaviors = behaviorsByFlag[values.removed ?? ""] ?? ["Tell", "Crash"];
  const kinds = (values.kinds?.split(",") as FaultKind[] | undefined) ?? DEFAULT_FAULTS;
  const randomWalks =
    values.courses === undefined ? undefined : { count: Number(values.courses), seed: Number(values.seed) };
  for (const [members, faults] of sizes) {
    for (const removed of behaviors) {
      try {
        const run = {
          members,
          faults,
          removed,
          restored: values.restored,
          adopted: values.adopted,
          recovered: values.recovered,
        };
        runAndReport(run, kinds, randomWalks);
      } catch (error) {
        if (!(error instanceof Violation)) throw error;
        console.error(`${members} members, ${faults} faults: ${error.message}`);
        return 1;
      }
    }
  }
  return 0;
}

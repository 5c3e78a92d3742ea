import { parseArgs } from "node:util";
import type { FaultKind } from "./faults.ts";
import { ALL_FAULTS, FORESEEABLE_FAULTS, type Run, runAndReport } from "./runs.ts";
import { Violation } from "./violation.ts";

const KINDS = [...new Set([...ALL_FAULTS, ...FORESEEABLE_FAULTS])];

const HELP = `node test/simulation/operator/explore.ts [options]

Explores everything that can happen to a cluster under the operator's plan: every order of what nature and the operator
do, with so many faults anywhere. Ends with 1 and the way there if something happens that must not, or if the cluster
does not get to what is wanted once the faults are over. Without options: the long form, all sizes from 1 to 7.

  --members N     size of the cluster, 1 to 7
  --faults N      how many things go wrong in one course of events
  --removed HOW   what processes of removed members do: tell (as ours) or crash; both if left out
  --kinds A,B     only these faults: ${KINDS.join(", ")}
  --restored      the cluster is to get other data by a restore in place, of which more may go wrong
  --adopted       the cluster begins with the volumes that a deleted one has left
  --recovered     the cluster has lost its quorum, and spec.recovery names a survivor
  --courses N     N random courses of events instead of all, for what is too large
  --seed N        which; 1 if left out
  --help          this text
`;

/**
 * The default runs, which take minutes on one core and two gigabytes of memory. Three members with three faults would
 * take ten minutes and eight gigabytes.
 */
const LONG_FORM: readonly (readonly [members: number, faults: number])[] = [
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
  const sizes = values.members === undefined ? LONG_FORM : [[Number(values.members), Number(values.faults)] as const];
  const unknownKind = values.kinds?.split(",").find((kind) => !KINDS.some((knownKind) => knownKind === kind));
  if (unknownKind !== undefined) {
    console.error(`--kinds: there is no fault "${unknownKind}"; there are: ${KINDS.join(", ")}`);
    return 2;
  }
  const behaviorsByFlag: Readonly<Record<string, readonly Run["removed"][]>> = { tell: ["Tell"], crash: ["Crash"] };
  const behaviors = behaviorsByFlag[values.removed ?? ""] ?? ["Tell", "Crash"];
  const kinds = (values.kinds?.split(",") as FaultKind[] | undefined) ?? ALL_FAULTS;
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

import {
  checkKeyCount,
  measureDisk,
  measureLoad,
  measureMaintenance,
  measureMemory,
  measureRestart,
  sequence,
  type Run,
} from "../shared/measurements.ts";

export interface Step {
  readonly name: string;
  /** The names of the steps that must run before this step. */
  readonly needs: readonly string[];
  /** Whether the step runs on a separate, empty member whose syncs are delayed. */
  readonly hasSlowSyncs?: boolean;
  readonly run: Run;
}

/** The names of the steps that performance targets or other steps refer to. */
export const FILL = "fill, transactions of 100 puts";
export const RANDOM_GET = "random get, 100 clients";
export const UPDATE = "Kubernetes update";
export const WATCHED_PUT = "watched put";
export const LIST = "namespace list";
export const SNAPSHOT = "snapshot";
export const DEFRAGMENTATION = "defragmentation";
export const SLOW_PUT = "put with 5 ms syncs, 100 clients";
const RESTART = "restart after kill -9";

/** All steps in the order in which they run. */
export const STEPS: readonly Step[] = [
  { name: FILL, needs: [], run: sequence(measureLoad("fill", 8), measureMemory, measureDisk, checkKeyCount) },
  stepAfterFill(RANDOM_GET, measureLoad("get", 100)),
  stepAfterFill("random get, one client", measureLoad("get", 1), measureMemory),
  stepAfterFill(UPDATE, measureLoad("update", 100)),
  stepAfterFill(WATCHED_PUT, measureLoad("watched-put", 100)),
  stepAfterFill("page of 500 keys", measureLoad("page", 1)),
  stepAfterFill(LIST, measureLoad("list", 1), measureMemory),
  stepAfterFill("compaction", measureMaintenance("compact")),
  stepAfterFill(SNAPSHOT, measureMaintenance("snapshot")),
  stepAfterFill("HashKV", measureMaintenance("hash")),
  stepAfterFill(DEFRAGMENTATION, measureMaintenance("defragment"), measureMemory, measureDisk),
  stepAfterFill(RESTART, measureRestart, measureMemory),
  {
    name: "random get after the restart",
    needs: [FILL, RESTART],
    run: sequence(measureLoad("get", 100), checkKeyCount),
  },
  { name: SLOW_PUT, needs: [], hasSlowSyncs: true, run: measureLoad("put", 100) },
];

function stepAfterFill(name: string, ...runs: readonly Run[]): Step {
  return { name, needs: [FILL], run: sequence(...runs) };
}

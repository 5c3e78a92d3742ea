import { countKeys, disk, load, maintenance, memory, restart, sequence, type Run } from "./measurements.ts";

export interface Step {
  readonly name: string;
  /** The steps that must run before it. */
  readonly needs: readonly string[];
  /** Whether the step runs on a separate, empty member whose syncs are delayed. */
  readonly hasSlowSyncs?: boolean;
  readonly run: Run;
}

/** The names that targets or other steps refer to. */
export const FILL = "fill, transactions of 100 puts";
export const RANDOM_GET = "random get, 100 clients";
export const UPDATE = "Kubernetes update";
export const WATCHED_PUT = "watched put";
export const LIST = "namespace list";
export const SNAPSHOT = "snapshot";
export const SLOW_PUT = "put with 5 ms syncs, 100 clients";
const RESTART = "restart after kill -9";

/** All steps in the order in which they run. */
export const STEPS: readonly Step[] = [
  { name: FILL, needs: [], run: sequence(load("fill", 8), memory, disk, countKeys) },
  stepAfterFill(RANDOM_GET, load("get", 100)),
  stepAfterFill("random get, one client", load("get", 1), memory),
  stepAfterFill(UPDATE, load("update", 100)),
  stepAfterFill(WATCHED_PUT, load("watched-put", 100)),
  stepAfterFill("page of 500 keys", load("page", 1)),
  stepAfterFill(LIST, load("list", 1), memory),
  stepAfterFill("compaction", maintenance("compact")),
  stepAfterFill(SNAPSHOT, maintenance("snapshot")),
  stepAfterFill("HashKV", maintenance("hash")),
  stepAfterFill("defragmentation", maintenance("defragment"), memory, disk),
  stepAfterFill(RESTART, restart, memory),
  { name: "random get after the restart", needs: [FILL, RESTART], run: sequence(load("get", 100), countKeys) },
  { name: SLOW_PUT, needs: [], hasSlowSyncs: true, run: load("put", 100) },
];

function stepAfterFill(name: string, ...runs: readonly Run[]): Step {
  return { name, needs: [FILL], run: sequence(...runs) };
}

import { NO_NODE } from "../../lib/base/ids.ts";
import type { RaftStatus } from "../../member/assembly/node.ts";
import type { CatchUpStats, StoreTask } from "../../member/tasks/catch-up-stats.ts";

/** A member that needs more snapshots than this to catch up is stuck in a loop, so it stops reporting progress. */
const MAX_CATCH_UP_SNAPSHOTS = 5;

/** The fields of a pod's identity that show how far its member has got. */
export interface ProgressReport {
  /** A number that grows while the member works through its store, a snapshot or the log. */
  readonly progress?: number | undefined;
  readonly task?: StoreTask | undefined;
  /** Present while the member has a leader from which it can catch up. */
  readonly appliedIndex?: number | undefined;
}

/** `raft` is undefined until the member has loaded its store. */
export function progressReport({ snapshots, bytes, task }: CatchUpStats, raft: RaftStatus | undefined): ProgressReport {
  return {
    progress: snapshots > MAX_CATCH_UP_SNAPSHOTS ? undefined : bytes + (raft?.appliedIndex ?? 0),
    task,
    appliedIndex: raft?.leader === NO_NODE ? undefined : raft?.appliedIndex,
  };
}

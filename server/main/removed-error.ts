import { ExplainedError } from "../base/explained-error.ts";

/** The cluster has removed this member: nothing went wrong, and to start it again would be in vain. */
export class RemovedError extends ExplainedError {
  override readonly name = "RemovedError";

  /** Etcd's words, and what those need who have added it again. `advice`: on what others say, and this member's log does not. */
  constructor(advice: string | undefined) {
    super(
      "the member has been permanently removed from the cluster, and its data directory cannot be reused. To " +
        'rejoin, add it again ("etcdctl member add") and start it with an empty data directory and ' +
        "--initial-cluster-state=existing" +
        (advice === undefined ? "" : `; ${advice}`),
    );
  }
}

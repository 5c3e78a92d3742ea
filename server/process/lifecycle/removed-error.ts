import { ExplainedError } from "../../lib/base/explained-error.ts";

/**
 * Signals that the cluster has removed this member. This is not a failure, and restarting the member would not help.
 */
export class RemovedError extends ExplainedError {
  override readonly name = "RemovedError";

  /**
   * The message starts with etcd's text and explains how to add the member again. `advice` is set if only peers report
   * the removal and this member's own log does not contain it.
   */
  constructor(advice: string | undefined) {
    super(
      "the member has been permanently removed from the cluster, and its data directory cannot be reused. To " +
        'rejoin, add it again ("etcdctl member add") and start it with an empty data directory and ' +
        "--initial-cluster-state=existing" +
        (advice === undefined ? "" : `; ${advice}`),
    );
  }
}

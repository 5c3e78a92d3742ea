import { ExplainedError } from "../../../lib/base/explained-error.ts";

/**
 * The fatal error of a member that lost its disk and bootstrapped its cluster a second time, while the original cluster
 * keeps running without it.
 */
export class LostDiskError extends ExplainedError {
  override readonly name = "LostDiskError";

  constructor(advice: string) {
    super(
      "this member was started as part of a new cluster with an empty data directory, but its peers know it " +
        "with a different disk. Their cluster is running without this member and lacks any writes that it has " +
        "accepted since. Back up the data directory if you need those writes. Then empty it and start the member " +
        'with --initial-cluster-state=existing, or remove the member and add it again ("etcdctl member remove", ' +
        `"etcdctl member add"); ${advice}`,
    );
  }
}

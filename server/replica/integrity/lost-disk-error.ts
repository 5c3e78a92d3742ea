import { ExplainedError } from "../../base/explained-error.ts";

/**
 * The fatal error of a member that lost its disk and bootstrapped its cluster a second time, while the original cluster
 * keeps running without it.
 */
export class LostDiskError extends ExplainedError {
  override readonly name = "LostDiskError";

  constructor(advice: string) {
    super(
      "this member was started on an empty data dir with the flags of a new cluster, but its peers know it with another disk, and their " +
        "cluster works without it, and without what this member has taken since: keep a copy of the data dir if anybody needs that. Then " +
        "empty it and start the member with --initial-cluster-state=existing, or remove it from the cluster and add it again " +
        `("etcdctl member remove", "etcdctl member add"); ${advice}`,
    );
  }
}

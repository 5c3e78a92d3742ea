import { ExplainedError } from "../base/explained-error.ts";
import type { Index } from "../base/ids.ts";

/**
 * The leader knows that this member had entries which its log does not hold any more. It cannot go on: with what it had
 * acknowledged, entries may have been committed, and its vote could lose them.
 */
export class LostEntriesError extends ExplainedError {
  override readonly name = "LostEntriesError";

  constructor(lastIndex: Index, commit: Index) {
    super(
      `the log ends at entry ${String(lastIndex)}, but this member has acknowledged those up to ${String(commit)}: ` +
        "its data dir is an older copy, or was emptied. Put back the newest one; or, if the leader is an etcd, let another member " +
        'lead ("etcdctl move-leader") and start this one again; ' +
        "or remove the member and add it again with empty folders",
    );
  }
}

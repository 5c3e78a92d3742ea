import { ExplainedError } from "../../lib/base/explained-error.ts";
import type { Index } from "../../lib/base/ids.ts";

/**
 * Thrown when this member's log lacks entries that it has acknowledged to the leader. The member cannot continue: its
 * acknowledgment may have committed those entries, and its vote could elect a leader that lacks them.
 */
export class LostEntriesError extends ExplainedError {
  override readonly name = "LostEntriesError";

  constructor(lastIndex: Index, commit: Index) {
    super(
      `the log ends at entry ${String(lastIndex)}, but this member has acknowledged entries up to ` +
        `${String(commit)}: its data directory is an older copy or was emptied. Restore the newest copy, or ` +
        "remove the member and add it again with empty directories. If the leader runs etcd, you can instead " +
        'transfer leadership ("etcdctl move-leader") and restart this member',
    );
  }
}

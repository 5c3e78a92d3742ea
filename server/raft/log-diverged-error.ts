import { ExplainedError } from "../base/explained-error.ts";
import type { Term } from "../base/ids.ts";
import type { EntryId } from "./log.ts";

/**
 * The leader has another entry where this member has a committed one: a quorum without it has lost what was acknowledged. It
 * may be the only one that still holds that.
 */
export class LogDivergedError extends ExplainedError {
  override readonly name = "OtherHistoryError";

  constructor(leaderEntry: EntryId, localTerm: Term) {
    super(
      `entry ${String(leaderEntry.index)} is committed here with term ${String(localTerm)}, but the leader has it ` +
        `with term ${String(leaderEntry.term)}: the other members have lost acknowledged writes that this data ` +
        "directory still holds. Back it up, then remove the member and add it again with empty directories. To " +
        "keep these writes instead, stop the other members and start this one with --force-new-cluster",
    );
  }
}

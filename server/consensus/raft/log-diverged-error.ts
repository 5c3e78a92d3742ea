import { ExplainedError } from "../../lib/base/explained-error.ts";
import type { Term } from "../../lib/base/ids.ts";
import type { EntryId } from "./log.ts";

/**
 * Thrown when the leader's log conflicts with an entry that this member has committed. A quorum of other members has
 * lost acknowledged writes, and this member may hold the only remaining copy.
 */
export class LogDivergedError extends ExplainedError {
  override readonly name = "LogDivergedError";

  constructor(leaderEntry: EntryId, localTerm: Term) {
    super(
      `entry ${String(leaderEntry.index)} is committed here with term ${String(localTerm)}, but the leader has it ` +
        `with term ${String(leaderEntry.term)}: the other members have lost acknowledged writes that this data ` +
        "directory still holds. Back it up, then remove the member and add it again with empty directories. To " +
        "keep these writes instead, stop the other members and start this one with --force-new-cluster",
    );
  }
}

import { ExplainedError } from "../../../lib/base/explained-error.ts";

/**
 * The fatal error of a member that was initialized from different data than the rest of its cluster. The member must
 * exit, because only an administrator can decide which history is right.
 */
export class DivergedHistoryError extends ExplainedError {
  override readonly name = "DivergedHistoryError";

  constructor() {
    super(
      "this member started from different initial data than the other members: a different snapshot, different " +
        "restore options, or no snapshot. Restore the same snapshot with the same options on each member. If the " +
        "others have accepted writes since, remove this member and add it again with an empty data directory",
    );
  }
}

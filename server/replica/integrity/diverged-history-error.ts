import { ExplainedError } from "../../base/explained-error.ts";

/**
 * The fatal error of a member that was initialized from different data than the rest of its cluster. The member must
 * exit, because only an administrator can decide which history is right.
 */
export class DivergedHistoryError extends ExplainedError {
  override readonly name = "DivergedHistoryError";

  constructor() {
    super(
      "this member's data dir began with other data than the other members': with another snapshot, with one restored with " +
        "other options, or with none. Restore the same snapshot with the same options on each member; if the others have taken " +
        "writes since, remove this one and add it again with an empty data dir",
    );
  }
}

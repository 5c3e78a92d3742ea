/**
 * Thrown when a bug prevents a committed entry from being evaluated. The state is unchanged, and `cause` holds the
 * original error.
 */
export class EntryFailure extends Error {
  override readonly name = "EntryFailure";

  constructor(cause: unknown) {
    super("failed to evaluate a log entry", { cause });
  }
}

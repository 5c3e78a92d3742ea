/** A committed entry could not be worked out: a bug. Nothing has changed; `cause` says what was thrown. */
export class EntryFailure extends Error {
  override readonly name = "EntryFailure";

  constructor(cause: unknown) {
    super("failed to evaluate a log entry", { cause });
  }
}

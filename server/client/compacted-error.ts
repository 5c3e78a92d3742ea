/**
 * Thrown when a watch or a read needs a revision that has been compacted. You may have missed changes. To recover, read
 * the current state, and then watch from the revision after that read.
 */
export class CompactedError extends Error {
  override readonly name = "CompactedError";
  /** The oldest revision that is still available, or undefined if the server did not report it. */
  readonly compactRevision: number | undefined;

  constructor(compactRevision?: number, options?: ErrorOptions) {
    const revisionClause = compactRevision === undefined ? "" : ` before revision ${String(compactRevision)}`;
    super(
      `the history${revisionClause} has been compacted: read the current state and watch from its revision`,
      options,
    );
    this.compactRevision = compactRevision;
  }
}

/** Thrown when a file is not a snapshot or is corrupt. It carries the file's path. */
export class SnapshotError extends Error {
  override readonly name = "SnapshotError";
  readonly file: string;
  readonly reason: string;

  constructor(reason: string, file: string) {
    super(`snapshot ${file}: ${reason}`);
    this.file = file;
    this.reason = reason;
  }
}

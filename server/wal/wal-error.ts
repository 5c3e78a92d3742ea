import { ExplainedError } from "../base/explained-error.ts";

/**
 * Thrown when the write-ahead log is unusable. It carries the file and offset of the problem. No files have been
 * modified.
 */
export class WalError extends ExplainedError {
  override readonly name = "WalError";
  readonly file: string;
  readonly offset: number;

  constructor(reason: string, file: string, offset = 0, options?: ErrorOptions) {
    super(`wal: ${reason} in ${file} at offset ${offset}`, options);
    this.file = file;
    this.offset = offset;
  }
}

import { ExplainedError } from "../../lib/base/explained-error.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";

/**
 * Thrown when the write-ahead log is unusable. It carries the file and offset of the problem. No files have been
 * modified.
 */
export class WalError extends ExplainedError {
  override readonly name = "WalError";
  readonly file: string;
  readonly offset: number;
  /** What the error proves if it comes from reading the log. */
  readonly damage: Damage;

  constructor(reason: string, file: string, offset = 0, options?: ErrorOptions) {
    super(`wal: ${reason} in ${file} at offset ${offset}`, options);
    this.file = file;
    this.offset = offset;
    this.damage = { file, reason: `${reason} at offset ${offset}` };
  }
}

import { ExplainedError } from "../../lib/base/explained-error.ts";
import { DamageError, type Damage } from "../../lib/ports/damage-error.ts";

/**
 * The data directory cannot be used, for example because it belongs to etcd or to a newer release. The message gives
 * the remedy.
 */
export class DataFolderError extends ExplainedError {
  override readonly name = "DataFolderError";
}

/** Creates the error for a data directory whose damage is proven. `damageOf` returns that damage. */
export function damagedFolderError(message: string, damage: Damage): DataFolderError {
  return new DataFolderError(message, { cause: new DamageError("open", damage) });
}

/** A newer release wrote the data directory. The data is intact, although this release cannot read it. */
export class NewerFormatError extends DataFolderError {}

import type { Revision } from "../base/ids.ts";
import type { Damage } from "./damage-error.ts";

/** What a running member knows about damage to its own files. */
export interface KnownDamage {
  /** The first finding in each damaged file. */
  readonly damage: readonly Damage[];
  /** No record after this revision is known to be unreadable. It is 0 if none is. */
  readonly lastDamagedRevision: Revision;
}

export const NO_KNOWN_DAMAGE: KnownDamage = { damage: [], lastDamagedRevision: 0 };

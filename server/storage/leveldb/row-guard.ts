import type { DamagedRows } from "../backend/damaged-rows.ts";
import type { ByteString } from "../../lib/base/byte-string.ts";
import type { Damage, DamageError } from "../../lib/ports/damage-error.ts";
import type { Manifest } from "./leveldb-manifest.ts";

/** Keeps reads away from damaged rows that have no checksums. Only a store that is being migrated needs one. */
export interface RowGuard {
  /** Returns the error for a read of these keys, if one of them may be in a damaged block. */
  lookupError(keys: readonly Uint8Array[]): DamageError | undefined;
  /** Returns the error for a scan from `from` up to, but not including, `to`, if it may meet a damaged block. */
  scanError(from: Uint8Array, to: Uint8Array): DamageError | undefined;
  /** Returns the first key after `from` at which damaged rows begin. */
  nextDamage(from: ByteString): ByteString | undefined;
  remember(found: readonly DamagedRows[]): Promise<void>;
  readonly damage: readonly Damage[];
}

/** Checks the tables before LevelDB opens them, and rejects if it must not. */
export type TableCheck = (manifest: Manifest) => Promise<RowGuard | undefined>;

import { compareBytes } from "../../lib/base/bytes.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";
import { ALL_BUCKETS, KEY_PREFIX } from "./buckets.ts";
import { decodeRevision, rowKey, type RevisionKey } from "./revision.ts";
import type { RowStore } from "./store.ts";
import { forEachRow } from "./read-ahead.ts";

/** The store keys from `first` to `last`, both included. */
export interface KeyBounds {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
}

/** Damage to a row store, and the bounds of the rows that it may affect. */
export interface DamagedRows extends KeyBounds {
  readonly damage: Damage;
  /** If the bounds are one row: that row's value, which must not be trusted. */
  readonly doubtfulValue?: Uint8Array;
}

/** The result of copying the readable rows of a damaged row store. */
export interface CopiedRows {
  /** Within these bounds, the copy has only rows that were written after the damaged ones. */
  readonly lost: readonly DamagedRows[];
  /** The blocks in which one flipped bit was corrected. */
  readonly corrected: readonly Damage[];
  /** The bounds of those blocks' tables. A write that met the flipped bit has left a wrong digest there. */
  readonly correctedTables?: readonly KeyBounds[];
}

/** Checks whether two bounds have a key in common. */
export function overlaps(a: KeyBounds, b: KeyBounds): boolean {
  return compareBytes(a.first, b.last) <= 0 && compareBytes(b.first, a.last) <= 0;
}

/** A row with its record in place of a pointer. */
export interface SurvivingRow {
  readonly key: Uint8Array;
  /** The bytes that are left of the record. They are zeros if its file is missing. */
  readonly value: Uint8Array;
  /** If those bytes are damaged, the checksum that they should have. */
  readonly expectedCrc?: number;
  /** The finding. It stays if a flipped bit has been corrected, and `expectedCrc` does not. */
  readonly damage?: Damage;
}

/** Adds the revision to damage that affects the row with this store key, if that row is a record. */
export function damageOfRow(damage: Damage, storeKey: Uint8Array): Damage {
  const revision = storeKey[0] === KEY_PREFIX ? decodeRevision(storeKey, 1) : undefined;
  return revision ? { ...damage, revision: revision.main, subRevision: revision.sub } : damage;
}

/** Returns the records that these findings name. */
export function namedRecords(findings: readonly Damage[]): readonly RevisionKey[] {
  return findings.flatMap(({ revision: main, subRevision: sub = 0 }) =>
    main === undefined ? [] : [{ main, sub, isTombstone: false }],
  );
}

/**
 * Reads the records that these findings name, and rejects if one of them still exists and cannot be read. A finding
 * that names only the store's folder, as that of a digest does, needs a read of all rows.
 */
export async function recheckFindings(store: RowStore, findings: readonly Damage[]): Promise<void> {
  const keys = namedRecords(findings).map(rowKey);
  if (keys.length > 0) await store.getMany(keys);
  if (findings.some(({ file, revision }) => revision === undefined && /store-[0-9a-f]+$/.test(file)))
    await forEachRow(store, ALL_BUCKETS, () => undefined);
}

import type { Revision } from "../../lib/base/ids.ts";
import { toSmallInteger } from "../../lib/base/small-integer.ts";
import type { RevisionKey } from "../../storage/backend/revision.ts";

/**
 * One version of a key. It holds the revision that locates the version's record in the store, and the metadata that the
 * in-memory index keeps so that the record need not be read.
 */
export interface KeyVersion extends RevisionKey {
  readonly createRevision: Revision;
  /** The number of writes since the key was created, starting at 1. It is 0 for a tombstone. */
  readonly version: number;
  /** The size of the row in the store, for size accounting. */
  readonly rowBytes: number;
}

/** The memory overhead of each record while a response is being built. */
export const RECORD_OVERHEAD_BYTES = 256;

/** Estimates the memory that the records of these versions need. */
export function recordBytes(versions: readonly Pick<KeyVersion, "rowBytes">[]): number {
  let bytes = 0;
  for (const { rowBytes } of versions) bytes += rowBytes + RECORD_OVERHEAD_BYTES;
  return bytes;
}

/** Creates a KeyVersion from the numbers that the index stores. */
export function keyVersion(
  main: number,
  packedSub: number,
  createRevision: number,
  version: number,
  rowBytes: number,
): KeyVersion {
  return {
    main: toSmallInteger(main),
    sub: packedSub >>> 1,
    isTombstone: (packedSub & 1) === 1,
    createRevision: toSmallInteger(createRevision),
    version: toSmallInteger(version),
    rowBytes: toSmallInteger(rowBytes),
  };
}

/** Names a version, for use as the key of a map. */
export function versionName({ main, sub }: KeyVersion): string {
  return `${String(main)} ${String(sub)}`;
}

import type { Revision } from "../base/ids.ts";
import { integer } from "../base/integer.ts";
import type { RevisionKey } from "../backend/revision.ts";

/** One state that a key had: where its record lies, and what the index knows without reading it. */
export interface KeyVersion extends RevisionKey {
  readonly createRevision: Revision;
  /** Changes since creation, from 1; 0 for a deletion. */
  readonly version: number;
  /** Bytes of the row in the store, for the accounting of sizes. */
  readonly rowBytes: number;
}

/** What a record takes besides its own bytes until the answer is made. */
export const RECORD_OVERHEAD_BYTES = 256;

/** The memory that the records of some versions take. */
export function recordBytes(versions: readonly KeyVersion[]): number {
  let bytes = 0;
  for (const { rowBytes } of versions) bytes += rowBytes + RECORD_OVERHEAD_BYTES;
  return bytes;
}

/** The version as an object, from the numbers that the index keeps. */
export function keyVersion(
  main: number,
  packedSub: number,
  createRevision: number,
  version: number,
  rowBytes: number,
): KeyVersion {
  return {
    main: integer(main),
    sub: packedSub >>> 1,
    isTombstone: (packedSub & 1) === 1,
    createRevision: integer(createRevision),
    version: integer(version),
    rowBytes: integer(rowBytes),
  };
}

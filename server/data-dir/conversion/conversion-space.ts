import type { SnapshotRow } from "../../snapshot/snapshot-file.ts";
import { DataFolderError } from "../data-folder.ts";

const MIB = 1024 * 1024;
/** Space for LevelDB's logs and compactions, and for the member's first writes. */
export const SPACE_MARGIN_BYTES = 64 * MIB;
/** LevelDB's own bytes for a row, its pointer to a value file, and its part of the saved index without the key. */
const ROW_BYTES = 64;
/** The saved index repeats each key. A key is assumed to take no more than this, and never more than its record. */
const INDEX_KEY_BYTES = 256;

/** The free space that a conversion needs in one folder. */
export interface SpaceNeed {
  readonly folder: string;
  readonly neededBytes: number;
  readonly freeBytes: number;
}

/** Returns an estimate from above of the space that rows take in a store. */
export function storeBytes(rows: readonly SnapshotRow[]): number {
  return rows.reduce(
    (sum, { key, value }) => sum + key.length + value.length + Math.min(value.length, INDEX_KEY_BYTES) + ROW_BYTES,
    0,
  );
}

/** Throws unless a folder has the space. */
export function checkSpace({ folder, neededBytes, freeBytes }: SpaceNeed): void {
  if (neededBytes <= freeBytes) return;
  throw new DataFolderError(
    `the conversion needs ${formatSpace(neededBytes)} of free space in ${folder}, which has ` +
      `${String(Math.floor(freeBytes / MIB))} MiB: free up space or enlarge the volume. The data is unchanged`,
  );
}

/** Formats a size in whole MiB, rounded up. */
export function formatSpace(bytes: number): string {
  return `${String(Math.ceil(bytes / MIB))} MiB`;
}

import type { SnapshotRow } from "../../../storage/snapshot/snapshot-file.ts";
import type { ShortLog } from "../../../storage/wal/log-tail.ts";
import { DataFolderError } from "../data-folder-error.ts";
import type { DataFolder } from "../data-folder.ts";
import { logBytes } from "./continued-log.ts";

const MIB = 1024 * 1024;
/** Space for LevelDB's logs and compactions, and for the member's first writes. */
export const SPACE_MARGIN_BYTES: number = 64 * MIB;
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

/** The size of the store or database that a conversion writes. */
export interface StagedSize {
  readonly maxBytes: number;
  /** Returns a closer estimate. It reads all the data, so it is called only if `maxBytes` does not fit. */
  readonly measure?: () => Promise<number>;
  /** The space that the other server allocates for its WAL when it starts. */
  readonly preallocatedWalBytes?: number;
}

/** Throws unless the WAL's folder and the data directory have the space for a conversion. Returns the latter's need. */
export async function checkSpace(
  { folder, freeBytes }: { readonly folder: DataFolder; readonly freeBytes: (folder: string) => Promise<number> },
  log: ShortLog,
  { maxBytes, measure, preallocatedWalBytes = 0 }: StagedSize,
): Promise<SpaceNeed> {
  const walBytes = logBytes(log) + preallocatedWalBytes;
  const [otherBytes, free] = [walBytes + SPACE_MARGIN_BYTES, await freeBytes(folder.member)];
  const dataBytes = measure && maxBytes + otherBytes > free ? await measure() : maxBytes;
  const need = { folder: folder.root, neededBytes: dataBytes + otherBytes, freeBytes: free };
  // The larger need comes first, because both folders are usually on one volume.
  requireSpace(need);
  requireSpace({ folder: folder.wal, neededBytes: walBytes, freeBytes: await freeBytes(folder.wal) });
  return need;
}

/** Returns an estimate from above of the space that rows take in a store. */
export function storeBytes(rows: readonly SnapshotRow[]): number {
  return rows.reduce(
    (sum, { key, value }) => sum + key.length + value.length + Math.min(value.length, INDEX_KEY_BYTES) + ROW_BYTES,
    0,
  );
}

function requireSpace({ folder, neededBytes, freeBytes }: SpaceNeed): void {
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

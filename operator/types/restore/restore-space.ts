/** The number of copies of the data on the volume during a restore: the snapshot and the restored data. */
const RESTORE_COPIES = 2;
/** Additional space for the WAL's first segment, which is allocated at its full size, and for LevelDB's compactions. */
const RESERVED_BYTES = 160 * 1024 * 1024;

/** Returns the free space that the restore of a snapshot needs on the first member's volume. */
export function restoreSpaceBytes(snapshotBytes: number): number {
  return RESTORE_COPIES * snapshotBytes + RESERVED_BYTES;
}

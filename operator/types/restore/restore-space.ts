/** During a restore, the volume temporarily holds both the snapshot and the restored data. */
const COPIES = 2;
/** The WAL's first segment is allocated at its full size, and LevelDB needs space for its compactions. */
const RESERVED_BYTES = 160 * 1024 * 1024;

/** Returns the free space that the restore of a snapshot needs on the first member's volume. */
export function restoreSpaceBytes(snapshotBytes: number): number {
  return COPIES * snapshotBytes + RESERVED_BYTES;
}

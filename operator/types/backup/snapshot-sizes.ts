/** The sizes of a stored snapshot, as a manifest, a Job's result or a status records them. */
export interface SnapshotSizes {
  readonly sizeBytes?: number;
  readonly uncompressedBytes?: number;
}

/** Copies only the sizes from a record. */
export function snapshotSizes({ sizeBytes, uncompressedBytes }: SnapshotSizes): SnapshotSizes {
  return {
    ...(sizeBytes !== undefined && { sizeBytes }),
    ...(uncompressedBytes !== undefined && { uncompressedBytes }),
  };
}

/** Returns the size of the snapshot as a restore reads it, or 0 if it is unknown. */
export function databaseBytes({ sizeBytes = 0, uncompressedBytes = sizeBytes }: SnapshotSizes = {}): number {
  return uncompressedBytes;
}

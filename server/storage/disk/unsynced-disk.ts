import type { Disk, DiskFile } from "../../lib/ports/disk.ts";
import { fileMethods } from "../../lib/ports/file-methods.ts";

/**
 * Wraps a disk so that it never syncs (--unsafe-no-fsync). A power failure loses acknowledged writes. A process crash
 * alone loses nothing, because the kernel already has the data.
 */
export function unsyncedDisk(disk: Disk): Disk {
  return {
    ...disk,
    open: async (path, mode) => unsyncedFile(await disk.open(path, mode)),
    syncFolder: () => Promise.resolve(),
  };
}

function unsyncedFile(file: DiskFile): DiskFile {
  return {
    ...fileMethods(file),
    writeSynced: (bytes, position) => file.write([bytes], position),
    datasync: () => Promise.resolve(),
    // Preallocating blocks only serves to speed up later syncs, so extending the file is enough.
    allocate: async (size) => {
      if ((await file.size()) < size) await file.truncate(size);
    },
    fillHole: () => Promise.resolve(),
  };
}

import type { Disk, DiskFile, DiskLock } from "../../lib/ports/disk.ts";
import { fileMethods } from "../../lib/ports/file-methods.ts";
import { lockThroughLink } from "./borrowed-lock.ts";
import { nodeDisk } from "./node-disk.ts";

/** A lock on a segment of etcd's WAL. */
export interface SegmentLock extends DiskLock {
  /** The only disk through which the segment may be read while the lock is held. */
  readonly disk: Disk;
}

/**
 * Takes the lock that etcd holds on a WAL segment, with a lock database in `scratch`. Rejects with the code LOCK_HELD if
 * etcd is running.
 *
 * etcd's lock belongs to an open file, and conflicts with LevelDB's POSIX lock. Closing any descriptor of the file
 * releases a POSIX lock, so the returned disk postpones that.
 */
export async function lockEtcdSegment(segment: string, scratch: string): Promise<SegmentLock> {
  await nodeDisk.remove(scratch);
  const lock = await lockThroughLink(segment, scratch);
  const openFiles: DiskFile[] = [];
  const open: Disk["open"] = async (path, mode) => {
    const file = await nodeDisk.open(path, mode);
    if (path !== segment) return file;
    openFiles.push(file);
    return { ...fileMethods(file), close: async () => undefined };
  };
  const release = async (): Promise<void> => {
    await lock.release();
    for (const file of openFiles) await file.close();
    await nodeDisk.remove(scratch);
  };
  return { disk: { ...nodeDisk, open }, release };
}

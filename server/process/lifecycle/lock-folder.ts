import { join } from "node:path";
import { lockMemberFolder, type LockFolder } from "../../member/data-dir/data-dir-lock.ts";
import { lockPath, type DataFolder } from "../../member/data-dir/data-folder.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { releaseReservedSpace } from "../../storage/disk/reserved-space.ts";
import type { DiskLock } from "../../lib/ports/disk.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import type { Logger } from "../../lib/ports/logger.ts";

/**
 * Locks a data directory or WAL directory against other processes. Locking and starting both need a little disk space,
 * so on a full disk this releases the space that the previous process reserved.
 */
export async function lockFolder(folder: string, logger: Logger): Promise<DiskLock> {
  const acquire = (): Promise<DiskLock> => nodeDisk.lock(lockPath(folder));
  const releaseReserve = (): Promise<void> => releaseReservedSpace(nodeDisk, [join(folder, "member"), folder], logger);
  const lock = await acquire().catch(async (error: unknown) => {
    // A full-disk error can occur only after the lock was acquired, so no other process is using the reserved space.
    if (!(error instanceof DiskError && error.isFull)) throw error;
    await releaseReserve();
    return acquire();
  });
  await releaseReserve();
  return lock;
}

/** Returns the function with which the `etcd` command locks its data directory and its WAL. */
export function standaloneLocks(folder: DataFolder, logger: Logger): LockFolder {
  const lock: LockFolder = (path) => lockFolder(path, logger);
  return (path) => (path === folder.root ? lockMemberFolder(nodeDisk, folder, lock) : lock(path));
}

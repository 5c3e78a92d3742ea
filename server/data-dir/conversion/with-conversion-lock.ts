import type { Disk, DiskLock } from "../../ports/disk.ts";
import { lockPath, type DataFolder } from "../data-folder.ts";
import { hasLogIdentity } from "../safeguards/identity-marker.ts";
import { finishInterruptedConversion } from "./finish-conversion.ts";
import { isEtcdDataDir } from "./inspect-etcd-data.ts";

/**
 * Locks a data directory, finishes an interrupted conversion, and then runs `convert`. A directory that is etcd's in the
 * end keeps no lock of Kvorum's, because etcd warns of each file that it does not know.
 */
export async function withConversionLock<T>(
  {
    disk,
    folder,
    lock,
  }: { readonly disk: Disk; readonly folder: DataFolder; readonly lock: (folder: string) => Promise<DiskLock> },
  convert: () => Promise<T>,
): Promise<T> {
  const held = await lock(folder.root);
  try {
    await finishInterruptedConversion(disk, folder);
    return await convert();
  } finally {
    if (await isEtcdDataDir(disk, folder)) {
      // A WAL with Kvorum's marker file belongs to another directory.
      if (!(await hasLogIdentity(disk, folder.wal))) await removeLock(disk, folder.wal);
      await removeLock(disk, folder.root);
    }
    await held.release();
  }
}

/** Renames the lock first, because a waiting process creates a new one as soon as a file of the old one is gone. */
async function removeLock(disk: Disk, folder: string): Promise<void> {
  const [path, renamed] = [lockPath(folder), `${lockPath(folder)}.tmp`];
  await disk.remove(renamed);
  if (!(await disk.exists(path))) return;
  await disk.rename(path, renamed);
  await disk.remove(renamed);
}

import type { Disk } from "../../../lib/ports/disk.ts";
import { lockDataDir, removeLock, type LockFolder } from "../data-dir-lock.ts";
import type { DataFolder } from "../data-folder.ts";
import { hasLogIdentity } from "../safeguards/identity-marker.ts";
import { finishInterruptedConversion } from "./finish-conversion.ts";
import { isEtcdDataDir } from "./inspect-etcd-data.ts";

/**
 * Locks a data directory, finishes an interrupted conversion, and then runs `convert`. A directory that is etcd's in the
 * end keeps no lock of Kvorum's, because etcd warns of each file that it does not know.
 */
export async function withConversionLock<T>(
  { disk, folder, lock }: { readonly disk: Disk; readonly folder: DataFolder; readonly lock: LockFolder },
  convert: () => Promise<T>,
): Promise<T> {
  const held = await lockDataDir(disk, folder, lock);
  try {
    await finishInterruptedConversion(disk, folder);
    return await convert();
  } finally {
    if (await isEtcdDataDir(disk, folder)) {
      // A WAL with Kvorum's marker file belongs to another directory.
      if (!(await hasLogIdentity(disk, folder.wal))) await removeLock(disk, folder.wal);
      for (const path of [folder.member, folder.root]) await removeLock(disk, path);
    }
    await held.release();
  }
}

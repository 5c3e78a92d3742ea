import type { Disk, DiskLock } from "../../lib/ports/disk.ts";
import { lockPath, type DataFolder } from "./data-folder.ts";

/**
 * The `etcd` command and the tools lock a data directory at `member/lock`, because etcd's restore refuses a directory
 * that has any entry after `rm -rf member`. A pod replaces `member` while it holds its lock, so it locks `lock` beside
 * it. Older releases always do.
 */

/** Takes the lock in a folder. */
export type LockFolder = (folder: string) => Promise<DiskLock>;

/** Locks a data directory that has a `member` folder, against a process that holds either lock. */
export async function lockDataDir(disk: Disk, { root, member }: DataFolder, lock: LockFolder): Promise<DiskLock> {
  if (!(await disk.exists(lockPath(root)))) return lock(member);
  const outer = await lock(root);
  if (!(await disk.exists(lockPath(member)))) return outer;
  return lockAlso(outer, () => lock(member));
}

/** Locks a data directory for the `etcd` command, and removes a lock beside `member` unless it is the WAL's. */
export async function lockMemberFolder(disk: Disk, folder: DataFolder, lock: LockFolder): Promise<DiskLock> {
  const { root, member, wal } = folder;
  if (wal === root) return lockAlso(await lock(root), () => lock(member));
  if (!(await disk.exists(lockPath(root)))) return lock(member);
  const outer = await lock(root);
  try {
    const inner = await lock(member);
    await removeLock(disk, root);
    return inner;
  } finally {
    await outer.release();
  }
}

/** Checks whether the lock of the WAL's folder is another one than those of the data directory. */
export function hasOwnWalLock({ root, member, wal }: DataFolder): boolean {
  return wal !== root && wal !== member;
}

/** Renames the lock first, because a waiting process creates a new one as soon as a file of the old one is gone. */
export async function removeLock(disk: Disk, folder: string): Promise<void> {
  const [path, renamed] = [lockPath(folder), `${lockPath(folder)}.tmp`];
  await disk.remove(renamed);
  if (!(await disk.exists(path))) return;
  await disk.rename(path, renamed);
  await disk.remove(renamed);
}

async function lockAlso(first: DiskLock, lock: () => Promise<DiskLock>): Promise<DiskLock> {
  try {
    const second = await lock();
    return {
      async release() {
        await second.release();
        await first.release();
      },
    };
  } catch (error) {
    await first.release();
    throw error;
  }
}

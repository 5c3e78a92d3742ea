import { existsSync } from "node:fs";
import { lchown, lstat, readdir } from "node:fs/promises";
import { join } from "node:path";
import { lockPath, type DataFolder } from "../../data-dir/data-folder.ts";
import { conversionMarkerPath } from "../../data-dir/safeguards/etcd-guard.ts";

/**
 * Gives the files that root has created in another user's data directory to that user. LevelDB replaces some of its
 * files whenever it opens a store, even for a command that only reads, and the member could not use root's.
 */
export async function returnFiles({ root, member, wal }: DataFolder): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  // A directory that has gone back to etcd has no format file.
  const { uid, gid } = await lstat(existsSync(join(member, "format")) ? join(member, "format") : member);
  if (uid === 0) return;
  // The lock is a LevelDB too.
  const folders = [member, lockPath(root)].filter((folder) => existsSync(folder));
  const entries = await Promise.all(folders.map((folder) => readdir(folder, { recursive: true, withFileTypes: true })));
  const paths = [...folders, ...entries.flat().map(({ parentPath, name }) => join(parentPath, name))];
  for (const path of [...paths, conversionMarkerPath({ root }), ...(await walFiles(wal))]) {
    try {
      const stats = await lstat(path);
      // A file with a second name may belong to something else.
      if (stats.uid === 0 && (stats.isDirectory() || stats.nlink === 1)) await lchown(path, uid, gid);
    } catch (error) {
      // An open store deletes its obsolete files in the background.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
}

/** Returns the segments and the lock's files. A separate WAL directory may be a mount point with other content. */
async function walFiles(wal: string): Promise<readonly string[]> {
  return [...(await pathsIn(wal)).filter((path) => /\.(wal|tmp)$/.test(path)), ...(await pathsIn(lockPath(wal)))];
}

async function pathsIn(folder: string): Promise<readonly string[]> {
  return existsSync(folder) ? (await readdir(folder)).map((name) => join(folder, name)) : [];
}

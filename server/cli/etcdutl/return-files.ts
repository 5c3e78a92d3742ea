import { lchown, lstat, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { DataFolder } from "../../data-dir/data-folder.ts";

/**
 * Gives the files that root has created in another user's data directory to that user. LevelDB replaces some of its
 * files whenever it opens a store, even for a command that only reads, and the member could not use root's.
 */
export async function returnFiles({ root, member }: DataFolder): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  const { uid, gid } = await lstat(join(member, "format"));
  if (uid === 0) return;
  // The lock is a LevelDB too.
  const folders = [member, join(root, "lock")];
  const entries = await Promise.all(folders.map((folder) => readdir(folder, { recursive: true, withFileTypes: true })));
  for (const path of [...folders, ...entries.flat().map(({ parentPath, name }) => join(parentPath, name))]) {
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

import { existsSync, statSync, type Stats } from "node:fs";
import { chmod, lchown, lstat, readdir } from "node:fs/promises";
import { join } from "node:path";
import { lockPath, type DataFolder } from "../../member/data-dir/data-folder.ts";
import { conversionMarkerPath, etcdDatabasePath } from "../../member/data-dir/safeguards/etcd-guard.ts";

const GROUP_WRITE = 0o020;

/** Lets the member use one file of this process's user. */
type Grant = (path: string, stats: Stats) => Promise<void>;

/**
 * Lets the member use the files that another user, usually root, has created in its data directory. LevelDB replaces
 * some of its files whenever it opens a store, even for a command that only reads.
 */
export async function returnFiles(folder: DataFolder): Promise<void> {
  const grant = chooseGrant(folder);
  if (!grant) return;
  const { root, member, snapshots, wal } = folder;
  // The lock is a LevelDB too, and `snap` may be a link to another volume.
  const trees = await Promise.all([member, snapshots, lockPath(root), lockPath(wal)].map(pathsUnder));
  // A separate WAL directory may be a mount point with other content.
  const segments = (await pathsIn(wal)).filter((path) => /\.(wal|tmp)$/.test(path));
  for (const path of [...trees.flat(), conversionMarkerPath(folder), ...segments]) {
    try {
      const stats = await lstat(path);
      // A file with a second name may belong to something else.
      if (stats.uid === process.geteuid?.() && (stats.isDirectory() || stats.nlink === 1)) await grant(path, stats);
    } catch (error) {
      // An open store deletes its obsolete files in the background.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
}

/**
 * Kvorum runs as the owner of its format file. A directory that has gone back to etcd has none, and belongs to the user
 * of its database or of `member`. If the files cannot be given to that user, they are shared with a group that may
 * write to `member`.
 */
function chooseGrant(folder: DataFolder): Grant | undefined {
  const paths = [join(folder.member, "format"), etcdDatabasePath(folder), folder.member];
  const [format, database, member] = paths.map((path) => statSync(path, { throwIfNoEntry: false }));
  const [owner, user] = [format ?? [database, member].find((stats) => stats && stats.uid !== 0), process.geteuid?.()];
  if (owner?.uid === user) return undefined;
  if (owner && user === 0) {
    return async (path, { gid, mode }) => {
      if (gid !== owner.gid || (mode & GROUP_WRITE) === 0) await lchown(path, owner.uid, owner.gid);
    };
  }
  if (!member || (member.mode & GROUP_WRITE) === 0) return undefined;
  return async (path, stats) => {
    if (stats.isSymbolicLink()) return;
    await lchown(path, -1, member.gid);
    await chmod(path, stats.mode | ((stats.mode & 0o700) >> 3));
  };
}

/** Returns a folder and all that it holds, without following links. */
async function pathsUnder(folder: string): Promise<readonly string[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
  const nested = entries.map(async (entry) =>
    entry.isDirectory() ? pathsUnder(join(folder, entry.name)) : [join(folder, entry.name)],
  );
  return [folder, ...(await Promise.all(nested)).flat()];
}

async function pathsIn(folder: string): Promise<readonly string[]> {
  return existsSync(folder) ? (await readdir(folder)).map((name) => join(folder, name)) : [];
}

import { join } from "node:path";
import type { Disk } from "../../../lib/ports/disk.ts";
import { DiskError } from "../../../lib/ports/disk-error.ts";
import { writeDurableFile } from "../../../storage/disk/durable-file.ts";

/**
 * Keeps etcd out of a Kvorum data directory. etcd can read Kvorum's WAL but not its store, so it would create an empty
 * database and serve that. It opens `member/snap/db` before it opens the WAL, and exits if that path is a directory.
 * Kvorum keeps its store in that directory, so a backup script that copies etcd's database gets the data.
 */

const README_TEXT = `This directory holds the store of a Kvorum member. It also stops etcd from starting here.
To restore a copy of it, run Kvorum's "etcdutl snapshot restore COPY --skip-hash-check".
To return to etcd, run Kvorum's "etcdutl convert-to-etcd".
`;

const README = "README";

interface SnapshotFolder {
  /** The path of `member/snap` in the data directory. */
  readonly snapshots: string;
}

/** Returns the path of etcd's bbolt database. */
export function etcdDatabasePath({ snapshots }: SnapshotFolder): string {
  return join(snapshots, "db");
}

/** Checks whether etcd has created its database in the data directory. */
export function hasEtcdDatabase(disk: Disk, folder: SnapshotFolder): Promise<boolean> {
  return isFile(disk, etcdDatabasePath(folder));
}

/**
 * Returns the path of the file that keeps etcd out while a conversion swaps its database and the guard, which no rename
 * can do. If a data directory has an entry of this name, etcd exits before it opens anything (etcd etcdmain/etcd.go:
 * identifyDataDirOrDie).
 */
export function conversionMarkerPath({ root }: { readonly root: string }): string {
  return join(root, "proxy");
}

/** Checks whether a conversion must be finished before the data directory is used. */
export function hasConversionMarker(disk: Disk, folder: { readonly root: string }): Promise<boolean> {
  return isFile(disk, conversionMarkerPath(folder));
}

/** Checks whether a path exists, and is not a folder. */
export async function isFile(disk: Disk, path: string): Promise<boolean> {
  if (!(await disk.exists(path))) return false;
  try {
    await disk.list(path);
    return false;
  } catch (error) {
    if (error instanceof DiskError && error.code === "ENOTDIR") return true;
    throw error;
  }
}

/**
 * Creates the guard, a directory at etcd's database path, if it is missing. The README in it also ensures that tools
 * that skip empty directories copy the guard. Returns false if the disk is too full for it.
 */
export async function ensureEtcdGuard(disk: Disk, folder: SnapshotFolder): Promise<boolean> {
  const path = etcdDatabasePath(folder);
  if (await disk.exists(join(path, README))) return true;
  try {
    await disk.makeFolder(path);
    await disk.syncFolder(folder.snapshots);
    await writeReadme(disk, folder);
    return true;
  } catch (error) {
    // A data directory that has no guard yet must still open on a full disk. The next start tries again.
    if (!(error instanceof DiskError && error.isFull)) throw error;
    return false;
  }
}

/** Writes the file that explains the guard to an administrator. */
export function writeReadme(disk: Disk, folder: SnapshotFolder): Promise<void> {
  return writeDurableFile(disk, join(etcdDatabasePath(folder), README), README_TEXT);
}

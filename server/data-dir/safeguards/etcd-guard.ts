import { join } from "node:path";
import type { Disk } from "../../ports/disk.ts";
import { DiskError } from "../../ports/disk-error.ts";
import { writeDurableFile } from "../durable-file.ts";

/**
 * Keeps etcd out of a Kvorum data directory. etcd can read Kvorum's WAL but not its store, so it would create an empty
 * database and serve that. It opens `member/snap/db` before it opens the WAL, and exits if that path is a directory. A
 * regular file would stop it too, but backup scripts would copy that file and report success.
 */

const README_TEXT = `This is a Kvorum data dir. Its keys are in member/store-*, which etcd cannot read.
This directory stops etcd from starting here with an empty store. Do not remove it.

It is not a backup. To back up the data, or to move it to etcd, run
"etcdctl snapshot save FILE" against a running member.
`;

interface SnapshotFolder {
  /** The path of `member/snap` in the data directory. */
  readonly snapshots: string;
}

/** Returns the path of etcd's bbolt database. */
export function etcdDatabasePath({ snapshots }: SnapshotFolder): string {
  return join(snapshots, "db");
}

/** Checks whether etcd has created its database in the data directory. */
export async function hasEtcdDatabase(disk: Disk, folder: SnapshotFolder): Promise<boolean> {
  const path = etcdDatabasePath(folder);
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
 * that skip empty directories copy the guard.
 */
export async function ensureEtcdGuard(disk: Disk, folder: SnapshotFolder): Promise<void> {
  const path = etcdDatabasePath(folder);
  const readmePath = join(path, "README");
  if (await disk.exists(readmePath)) return;
  try {
    await disk.makeFolder(path);
    await disk.syncFolder(folder.snapshots);
    await writeDurableFile(disk, readmePath, README_TEXT);
  } catch (error) {
    // A data directory that has no guard yet must still open on a full disk. The next start tries again.
    if (!(error instanceof DiskError && error.isFull)) throw error;
  }
}

import { basename, dirname, join } from "node:path";
import type { Index } from "../../../lib/base/ids.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { DataFolder } from "../data-folder.ts";
import { isFile } from "../safeguards/etcd-guard.ts";

/** A migration appends this to the name of the store that it replaces. */
export const REPLACED_SUFFIX = ".old";

const STORE_FOLDER = /^store-([0-9a-f]{16})(?:\.old)?$/;

/** Returns the folder of a store that was created at `index`, which is 0 or the index of a snapshot. */
export function storeFolder(folder: DataFolder, index: Index): string {
  return join(folder.stores, `store-${index.toString(16).padStart(16, "0")}`);
}

/** Returns the index in the name of a store's folder. */
export function parseStoreIndex(name: string): Index {
  return Number.parseInt(STORE_FOLDER.exec(name)?.[1] ?? "0", 16);
}

/**
 * Returns the folder of the newest store, if there is one. A snapshot's store gets its final name only when it is
 * complete, so the newest store is the valid one.
 */
export async function newestStoreFolder(disk: Disk, folder: DataFolder): Promise<string | undefined> {
  return (await allStoreFolders(disk, folder)).at(-1);
}

/** Returns the stores of a data directory, oldest first. Older formats keep theirs directly in `member`. */
export async function allStoreFolders(disk: Disk, folder: DataFolder): Promise<readonly string[]> {
  const paths = [...(await storeFolders(disk, folder.member)), ...(await storeFolders(disk, folder.stores))];
  return paths.toSorted((a, b) => parseStoreIndex(basename(a)) - parseStoreIndex(basename(b)));
}

/** Returns the stores in a folder, oldest first. The path may be missing, or be etcd's database. */
export async function storeFolders(disk: Disk, path: string): Promise<readonly string[]> {
  if (!(await disk.exists(path)) || (await isFile(disk, path))) return [];
  const names = (await disk.list(path)).filter((name) => STORE_FOLDER.test(name));
  // Of two stores with the same index, the replaced one has the longer name.
  return names
    .toSorted((a, b) => parseStoreIndex(a) - parseStoreIndex(b) || b.length - a.length)
    .map((name) => join(path, name));
}

/**
 * Syncs renames that the previous process may have left unsynced. They are visible, but a power failure could still
 * undo them.
 */
export async function syncDirectoryEntries(disk: Disk, folder: DataFolder): Promise<void> {
  // A store may have moved from `member` to this folder, so it comes first.
  if ((await storeFolders(disk, folder.stores)).length > 0) await disk.syncFolder(folder.stores);
  for (const path of [folder.wal, dirname(folder.wal), folder.member]) await disk.syncFolder(path);
}

/** Removes stores that a newer one has replaced, and incomplete files from a crash. */
export async function removeLeftovers(disk: Disk, folder: DataFolder, currentStorePath: string): Promise<void> {
  for (const path of await allStoreFolders(disk, folder)) if (path !== currentStorePath) await disk.remove(path);
  for (const name of await disk.list(folder.snapshots)) {
    // Leave other files alone. --wal-dir may have put the WAL here. Only earlier releases write backlog files.
    if (name.startsWith("store-") || name.endsWith(".snap.db") || name.endsWith(".backlog"))
      await disk.remove(join(folder.snapshots, name));
  }
}

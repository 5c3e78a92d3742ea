import { basename, join } from "node:path";
import type { Disk } from "../../../lib/ports/disk.ts";
import { DiskError, noSpaceError } from "../../../lib/ports/disk-error.ts";
import { snapFileIndex } from "../../../storage/snapshot/snap-file.ts";
import { DataFolderError } from "../data-folder-error.ts";
import type { DataFolder } from "../data-folder.ts";
import { isPrepared, writeFormat } from "../format-file.ts";
import { ensureEtcdGuard, etcdDatabasePath, hasEtcdDatabase } from "../safeguards/etcd-guard.ts";
import { readStoreIdentity, writeLogIdentity } from "../safeguards/identity-marker.ts";
import { storeFolder, storeFolders, syncDirectoryEntries } from "../store/store-folders.ts";
import { readConversionMarker, removeConversionMarker, type Conversion } from "./conversion-marker.ts";
import { discardUncommitted, stagedPaths } from "./staged-files.ts";
import { writeKeptCompatibility } from "./kept-compatibility.ts";

/** The files that only Kvorum has in `member`, and the temporary names under which it writes them. */
const KVORUM_MEMBER_FILE =
  /^(store-[0-9a-f]{16}|spare|hold|(format|forced|had-standby|(compatibility|peers|refuted|verification)\.json)(\.new|\.exit)?)$/;
/** The files of a log: live, retained and broken segments, and prepared ones. */
const LOG_FILE = /^([0-9a-f]{16}-[0-9a-f]{16}\.wal(\.\w+)?|\d\.tmp)$/;
const KVORUM_WAL_FILE = /^(spare|kvorum\.json(\.new)?)$/;
/** The files of both servers in `member/snap`, except `db` and `.snap` files. */
const TEMPORARY_SNAPSHOT_FILE = /^(tmp\d+|db\.tmp.*|store-.+|.+\.snap\.(db|broken)|.+\.backlog)$/;

/**
 * Continues a conversion whose process was killed after it wrote its marker file. The caller holds the directory's lock.
 * Kvorum may have run on a directory that still has its format file, so the way back is canceled in that state.
 */
export async function finishInterruptedConversion(disk: Disk, folder: DataFolder): Promise<void> {
  const conversion = await readConversionMarker(disk, folder);
  if (!conversion) return;
  if (conversion.to === "etcd" && (await isPrepared(disk, folder))) {
    await removeConversionMarker(disk, folder);
    return discardUncommitted(disk, folder);
  }
  await checkStagedLog(disk, folder, conversion);
  // The killed process may not have synced its last step.
  await syncDirectoryEntries(disk, folder);
  for (const path of [folder.root, folder.snapshots]) await disk.syncFolder(path);
  await finishConversion(disk, folder, conversion);
}

/** Throws unless the WAL folder is the one that the conversion began with. */
export async function checkStagedLog(disk: Disk, folder: DataFolder, { segment }: Conversion): Promise<void> {
  if ((await disk.exists(stagedPaths(folder).segment)) || (await disk.exists(join(folder.wal, segment)))) return;
  throw new DataFolderError(
    `data directory ${folder.root}: its conversion did not finish, and its WAL is not in ${folder.wal}: mount the ` +
      "WAL's volume, or set --wal-dir to its directory",
  );
}

/** Replaces the old server's files with the staged ones, and removes the marker file. Every step is safe to repeat. */
export async function finishConversion(disk: Disk, folder: DataFolder, conversion: Conversion): Promise<void> {
  if (conversion.to === "kvorum") await installStore(disk, folder, conversion);
  else await installDatabase(disk, folder, conversion);
  await removeMatching(disk, folder.wal, (name) => LOG_FILE.test(name) && name !== conversion.segment);
  await renameIfPresent(disk, stagedPaths(folder).segment, folder.wal, join(folder.wal, conversion.segment));
  await removeConversionMarker(disk, folder);
}

/** It deletes etcd's database first, so that the other steps have space, and the store can take its path. */
async function installStore(disk: Disk, folder: DataFolder, { index, release }: Conversion): Promise<void> {
  // A store in `member` is valid too, so it waits there under its final name.
  const waiting = join(folder.member, basename(storeFolder(folder, index)));
  await renameIfPresent(disk, stagedPaths(folder).store, folder.member, waiting);
  const store = (await storeFolders(disk, folder.stores)).at(-1) ?? waiting;
  const identity = await readStoreIdentity(disk, store);
  if (!identity) throw lostStagedData(folder, store);
  if (await hasEtcdDatabase(disk, folder)) await disk.remove(etcdDatabasePath(folder));
  await removeMatching(
    disk,
    folder.snapshots,
    (name) => TEMPORARY_SNAPSHOT_FILE.test(name) || snapFileIndex(name) !== undefined,
  );
  await writeLogIdentity(disk, folder.wal, identity);
  await writeKeptCompatibility(disk, folder, release);
  await writeFormat(disk, folder);
  if (!(await ensureEtcdGuard(disk, folder))) throw new DiskError("create", etcdDatabasePath(folder), noSpaceError());
  await moveStore(disk, folder, store).catch((error: unknown) => {
    // `member/snap` is on another volume. A member also finds its store in `member`.
    if (!(error instanceof DiskError && error.code === "EXDEV")) throw error;
  });
}

/**
 * Removing the format file commits the way back, because no release of Kvorum then starts on the store. The
 * database takes the path of the folder that holds the store, so the store is deleted first.
 */
async function installDatabase(disk: Disk, folder: DataFolder, { index }: Conversion): Promise<void> {
  const { database } = stagedPaths(folder);
  const isStaged = await disk.exists(database);
  if (!isStaged && !(await hasEtcdDatabase(disk, folder))) throw lostStagedData(folder, database);
  await removeMatching(disk, folder.member, (name) => name === "format");
  if (isStaged) await disk.remove(etcdDatabasePath(folder));
  await renameIfPresent(disk, database, folder.snapshots, etcdDatabasePath(folder));
  const isStale = (name: string): boolean =>
    TEMPORARY_SNAPSHOT_FILE.test(name) || (snapFileIndex(name) ?? index) !== index;
  await removeMatching(disk, folder.snapshots, isStale);
  await removeMatching(disk, folder.member, (name) => KVORUM_MEMBER_FILE.test(name));
  await removeMatching(disk, folder.wal, (name) => KVORUM_WAL_FILE.test(name));
}

function lostStagedData(folder: DataFolder, path: string): DataFolderError {
  return new DataFolderError(
    `data directory ${folder.root}: its conversion cannot finish, because ${path} is missing: restore a copy of the ` +
      "data directory, or remove the member and add it again with empty directories",
  );
}

async function removeMatching(disk: Disk, folder: string, matches: (name: string) => boolean): Promise<void> {
  for (const name of await disk.list(folder)) if (matches(name)) await disk.remove(join(folder, name));
  await disk.syncFolder(folder);
}

async function renameIfPresent(disk: Disk, from: string, folder: string, to: string): Promise<void> {
  if (await disk.exists(from)) await disk.rename(from, to);
  await disk.syncFolder(folder);
}

/** Moves the store into the folder that keeps etcd out. */
async function moveStore(disk: Disk, folder: DataFolder, from: string): Promise<void> {
  const to = join(folder.stores, basename(from));
  if (from === to) return;
  await disk.makeFolder(folder.stores);
  await disk.syncFolder(folder.snapshots);
  await disk.rename(from, to);
  for (const path of [folder.stores, folder.member]) await disk.syncFolder(path);
}

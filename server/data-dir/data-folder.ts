import { ExplainedError } from "../base/explained-error.ts";
import { basename, dirname, join } from "node:path";
import type { Index } from "../base/ids.ts";
import { DamageError, type Damage } from "../ports/damage-error.ts";
import type { Disk } from "../ports/disk.ts";
import { readSmallFile, writeDurableFile } from "../files/durable-file.ts";
import { makeDurableFolder } from "../files/durable-folder.ts";
import {
  ensureEtcdGuard,
  etcdDatabasePath,
  hasConversionMarker,
  hasEtcdDatabase,
  isFile,
} from "./safeguards/etcd-guard.ts";

/** The version in `member/format`. A member migrates a directory with a lower one, and refuses a higher one. */
export const DATA_FORMAT = 4;

const STORE_FOLDER = /^store-([0-9a-f]{16})$/;

/** The paths of one member's data. */
export interface DataFolder {
  readonly root: string;
  readonly member: string;
  readonly wal: string;
  /** The folder for incoming and outgoing snapshots. */
  readonly snapshots: string;
  /** The folder that holds the store. It has the path of etcd's database, which backup scripts copy. */
  readonly stores: string;
}

/** Returns the paths in a data directory. The WAL may be outside it. */
export function dataFolder(root: string, walFolder: string | undefined): DataFolder {
  return dataFolderAt(root, join(root, "member"), walFolder);
}

/** Like `dataFolder`, for a member folder that does not have its final name yet. */
export function dataFolderAt(root: string, member: string, walFolder: string | undefined): DataFolder {
  const snapshots = join(member, "snap");
  return { root, member, wal: walFolder || join(member, "wal"), snapshots, stores: etcdDatabasePath({ snapshots }) };
}

/** Returns the path of the lock that a member holds in its data directory, and in the folder of its WAL. */
export function lockPath(folder: string): string {
  return join(folder, "lock");
}

/** Returns the folder that a restore builds. Once complete, it is renamed to the member folder. */
export function restoringFolder(root: string): string {
  return join(root, "member.restoring");
}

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
  return (await disk.list(path)).filter((name) => STORE_FOLDER.test(name)).map((name) => join(path, name));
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

/**
 * The data directory cannot be used, for example because it belongs to etcd or to a newer release. The message gives
 * the remedy.
 */
export class DataFolderError extends ExplainedError {
  override readonly name = "DataFolderError";
}

/** Creates the error for a data directory whose damage is proven. `damageOf` returns that damage. */
export function damagedFolderError(message: string, damage: Damage): DataFolderError {
  return new DataFolderError(message, { cause: new DamageError("open", damage) });
}

/** A newer release wrote the data directory. The data is intact, although this release cannot read it. */
export class NewerFormatError extends DataFolderError {}

/** Throws a DataFolderError if this release cannot use an existing data directory. It changes nothing. */
export async function checkDataFolder(disk: Disk, folder: DataFolder): Promise<void> {
  if (await hasConversionMarker(disk, folder)) {
    throw new DataFolderError(
      `data directory ${folder.root}: a conversion between etcd and Kvorum did not finish. Start Kvorum's "etcd" ` +
        'on it, or run "etcdutl convert-to-etcd"',
    );
  }
  if (await isPrepared(disk, folder)) {
    await readFormat(disk, folder);
    if (await hasEtcdDatabase(disk, folder)) throw new DataFolderError(openedByEtcdMessage(folder));
    return;
  }
  if (folder.member !== restoringFolder(folder.root) && (await disk.exists(restoringFolder(folder.root)))) {
    const separateWal = folder.wal === join(folder.member, "wal") ? "" : ` and ${folder.wal}`;
    throw new DataFolderError(
      `data directory ${folder.root}: a restore into it did not finish. Run "etcdutl snapshot restore" ` +
        `again, or empty the directory${separateWal} to start without the snapshot`,
    );
  }
  if (await hasEtcdDatabase(disk, folder)) throw new DataFolderError(writtenByEtcdMessage(folder));
}

function writtenByEtcdMessage(folder: DataFolder): string {
  return (
    `data directory ${folder.root} was written by etcd, not by Kvorum. Kvorum's "etcd" command converts it, ` +
    "unless --convert-etcd-data=false is set. To replace one member of a running " +
    'cluster, remove that member and add it again with an empty data directory ("etcdctl member remove", ' +
    '"etcdctl member add"). To move a whole cluster, run "etcdctl snapshot save FILE" against it and then ' +
    '"etcdutl snapshot restore FILE --data-dir NEW". If etcd is not running, use "etcdutl snapshot restore ' +
    `${etcdDatabasePath(folder)} --skip-hash-check --data-dir NEW", which needs a cleanly stopped etcd. ` +
    "Either restore creates a new cluster"
  );
}

function openedByEtcdMessage(folder: DataFolder): string {
  const database = etcdDatabasePath(folder);
  return (
    `data directory ${folder.root} is Kvorum's, but etcd has written to it: ${database} is etcd's ` +
    "database, and the WAL may hold writes that etcd applied to an empty store. If other members are " +
    'healthy, remove this member and add it again with an empty data directory. Otherwise "etcdutl snapshot ' +
    `restore ${folder.root} --skip-hash-check --data-dir NEW" creates a new cluster from Kvorum's store, without etcd's ` +
    `writes. If etcd never served from this data directory, move ${database} away and start again`
  );
}

/** Creates the folders of a new member, or checks that an existing data directory can be used. */
export async function prepareDataFolder(disk: Disk, folder: DataFolder): Promise<void> {
  await checkDataFolder(disk, folder);
  if (await isPrepared(disk, folder)) await disk.makeFolder(folder.snapshots);
  else {
    // Make the folders durable before any data is written to them.
    for (const path of [folder.root, folder.member, dirname(folder.wal), folder.snapshots]) {
      await makeDurableFolder(disk, path);
    }
    await writeFormat(disk, folder);
  }
  await ensureEtcdGuard(disk, folder);
}

/** Checks whether a Kvorum member has ever initialized the data directory. */
export function isPrepared(disk: Disk, folder: DataFolder): Promise<boolean> {
  return disk.exists(formatFile(folder));
}

function formatFile(folder: DataFolder): string {
  return join(folder.member, "format");
}

/** Replaces the format file atomically and durably. */
export function writeFormat(disk: Disk, folder: DataFolder): Promise<void> {
  return writeDurableFile(disk, formatFile(folder), `${String(DATA_FORMAT)}\n`);
}

/** Reads the format file. Throws a DataFolderError if it is unreadable, or if a newer release wrote it. */
export async function readFormat(disk: Disk, folder: DataFolder): Promise<number> {
  const path = formatFile(folder);
  const version = Number.parseInt((await readSmallFile(disk, path)) ?? "", 10);
  if (version <= DATA_FORMAT) return version;
  if (Number.isNaN(version))
    throw new DataFolderError(
      `data directory ${folder.root}: ${path} does not contain a format version: remove it, and the next start re-creates it`,
    );
  throw new NewerFormatError(
    `data directory ${folder.root} has format ${String(version)}, written by a newer release; this ` +
      `release supports formats up to ${String(DATA_FORMAT)}: start the newer release again`,
  );
}

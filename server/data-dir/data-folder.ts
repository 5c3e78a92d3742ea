import { ExplainedError } from "../base/explained-error.ts";
import { dirname, join } from "node:path";
import { VALUE_FILE_SUFFIX } from "../backend/value-pointer.ts";
import type { Index } from "../base/ids.ts";
import { DamageError, type Damage } from "../ports/damage-error.ts";
import type { Disk } from "../ports/disk.ts";
import { readSmallFile, writeDurableFile } from "./durable-file.ts";
import { makeDurableFolder } from "./durable-folder.ts";
import { ensureEtcdGuard, etcdDatabasePath, hasConversionMarker, hasEtcdDatabase } from "./safeguards/etcd-guard.ts";

/** The versions in `member/format`. A higher one means that a newer release wrote the data directory. */
export const DataFormat = {
  /** LevelDB holds every record. */
  inline: 1,
  /** Large records are in value files, and LevelDB holds pointers to them. */
  valueFiles: 2,
  /** Like format 2, and the log and the store may hold a standby's members and switchovers. */
  standby: 3,
} as const;

/** One of the versions in `DataFormat`. */
export type DataFormat = (typeof DataFormat)[keyof typeof DataFormat];

const STORE_FOLDER = /^store-([0-9a-f]{16})$/;

/** The paths of one member's data. */
export interface DataFolder {
  readonly root: string;
  readonly member: string;
  readonly wal: string;
  /** The folder for incoming and outgoing snapshots. */
  readonly snapshots: string;
}

/** Returns the paths in a data directory. The WAL may be outside it. */
export function dataFolder(root: string, walFolder: string | undefined): DataFolder {
  const member = join(root, "member");
  return { root, member, wal: walFolder || join(member, "wal"), snapshots: join(member, "snap") };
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
  return join(folder.member, `store-${index.toString(16).padStart(16, "0")}`);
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
  if (!(await disk.exists(folder.member))) return undefined;
  const names = (await disk.list(folder.member)).filter((name) => STORE_FOLDER.test(name));
  const newest = names.at(-1);
  return newest === undefined ? undefined : join(folder.member, newest);
}

/**
 * Syncs renames that the previous process may have left unsynced. They are visible, but a power failure could still
 * undo them.
 */
export async function syncDirectoryEntries(disk: Disk, folder: DataFolder): Promise<void> {
  for (const path of [folder.wal, dirname(folder.wal), folder.member]) await disk.syncFolder(path);
}

/** Removes stores that a newer one has replaced, and incomplete files from a crash. */
export async function removeLeftovers(disk: Disk, folder: DataFolder, currentStorePath: string): Promise<void> {
  for (const name of await disk.list(folder.member)) {
    const path = join(folder.member, name);
    if (name.startsWith("store-") && path !== currentStorePath) await disk.remove(path);
  }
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
    await writeFormat(disk, folder, await lowestFormat(disk, folder));
  }
  // The guard is a directory at etcd's database path that stops etcd from starting here. It must be created after the
  // format file, because without that file older releases mistake the guard for etcd's database.
  await ensureEtcdGuard(disk, folder);
}

/** Returns the lowest format that fits the files. A store may already exist, if only its format file was lost. */
async function lowestFormat(disk: Disk, folder: DataFolder): Promise<DataFormat> {
  const store = await newestStoreFolder(disk, folder);
  const names = store === undefined ? [] : await disk.list(store);
  return names.some((name) => name.endsWith(VALUE_FILE_SUFFIX)) ? DataFormat.valueFiles : DataFormat.inline;
}

/** Checks whether a Kvorum member has ever initialized the data directory. */
export function isPrepared(disk: Disk, folder: DataFolder): Promise<boolean> {
  return disk.exists(formatFile(folder));
}

function formatFile(folder: DataFolder): string {
  return join(folder.member, "format");
}

/** Replaces the format file atomically and durably. */
export function writeFormat(disk: Disk, folder: DataFolder, format: DataFormat): Promise<void> {
  return writeDurableFile(disk, formatFile(folder), `${String(format)}\n`);
}

/** Reads the format file. Throws a DataFolderError if it is unreadable, or if a newer release wrote it. */
export async function readFormat(disk: Disk, folder: DataFolder): Promise<DataFormat> {
  const path = formatFile(folder);
  const version = Number.parseInt((await readSmallFile(disk, path)) ?? "", 10);
  if (version <= DataFormat.inline) return DataFormat.inline;
  if (version === DataFormat.valueFiles || version === DataFormat.standby) return version;
  if (Number.isNaN(version))
    throw new DataFolderError(
      `data directory ${folder.root}: ${path} does not contain a format version: remove it, and the next start re-creates it`,
    );
  throw new NewerFormatError(
    `data directory ${folder.root} has format ${String(version)}, written by a newer release; this ` +
      `release supports formats up to ${String(DataFormat.standby)}: start the newer release again`,
  );
}

import { dirname, join } from "node:path";
import type { Disk } from "../../lib/ports/disk.ts";
import { makeDurableFolder } from "../../storage/disk/durable-folder.ts";
import { DataFolderError } from "./data-folder-error.ts";
import { type DataFolder, restoringFolder } from "./data-folder.ts";
import { isPrepared, readFormat, writeFormat } from "./format-file.ts";
import { ensureEtcdGuard, etcdDatabasePath, hasConversionMarker, hasEtcdDatabase } from "./safeguards/etcd-guard.ts";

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

import { basename, join } from "node:path";
import { goDurationText } from "../../lib/base/go-duration.ts";
import { runToCompletion } from "../../lib/base/slices.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import type { StateMachine } from "../../state/apply/state-machine.ts";
import { versionsFrom } from "../../state/mvcc/versions-from.ts";
import { formatSpace, SPACE_MARGIN_BYTES } from "./conversion/conversion-space.ts";
import { DataFolderError } from "./data-folder-error.ts";
import type { DataFolder } from "./data-folder.ts";
import { DATA_FORMAT, readFormat, writeFormat } from "./format-file.ts";
import type { RecoverOptions } from "./recovered.ts";
import type { Replica } from "./replica.ts";
import { writeReadme } from "./safeguards/etcd-guard.ts";
import { readStoreIdentity, writeStoreIdentity } from "./safeguards/identity-marker.ts";
import { writeStandbyMarker } from "./safeguards/standby-marker.ts";
import { parseStoreIndex, REPLACED_SUFFIX, storeFolder } from "./store/store-folders.ts";
import { sizeOfFile } from "../../lib/ports/size-of-file.ts";

/** This format differed from the one before it only in that the cluster had had a standby. */
const STANDBY_FORMAT = 3;

/** The folder in `member/snap` in which the new store is built. An older release removes it at its start. */
const STAGING_NAME = "store-migrating";

/** A record and its pointer take a few bytes more than the old row. */
const ROW_GROWTH = 1.1;

/** An open store, and its folder. */
type OpenedStore = Pick<Replica, "store" | "storeFolder">;

/**
 * Brings a data directory to the current format, and returns its store. Call it after all checks of the data, so that a
 * refused start changes nothing. `machine` must have been loaded from the store. Every step is safe to repeat.
 *
 * The new store is built beside the old one, which an older release can open until the format file is replaced.
 */
export async function migrateDataFolder(
  options: RecoverOptions,
  opened: OpenedStore,
  machine: StateMachine,
): Promise<OpenedStore> {
  const { disk, folder, logger } = options;
  const { store, storeFolder: from } = opened;
  if (!store.migrate) return raiseFormat(options).then(() => opened);
  const staging = join(folder.snapshots, STAGING_NAME);
  const startMs = options.clock.monotonicMs();
  const recordBytes = machine.sizes.bytes;
  logger.info("migrating the store", { path: from, "database-size-bytes": recordBytes });
  try {
    await disk.makeFolder(staging);
    await store.migrate(staging, {
      recordBytes,
      listRecords: (first) => runToCompletion(versionsFrom(machine.mvcc.index, first, machine.mvcc.currentRevision)),
      onProgress: (bytes) => options.onMigrated?.(bytes, recordBytes),
    });
    const identity = await readStoreIdentity(disk, from);
    if (identity) await writeStoreIdentity(disk, staging, identity);
    await disk.makeFolder(folder.stores);
    await writeReadme(disk, folder);
    await disk.syncFolder(folder.snapshots);
    await raiseFormat(options);
  } catch (cause) {
    await disk.remove(staging);
    throw cause instanceof DiskError && cause.isFull
      ? lackOfSpaceError(folder, await migrationBytes(disk, from), await readFormat(disk, folder), cause)
      : cause;
  }
  await store.close();
  const path = await replaceStore(disk, folder, from, staging);
  logger.info("migrated the store", { path, took: goDurationText(options.clock.monotonicMs() - startMs) });
  return { store: await options.openStore(path), storeFolder: path };
}

/** The old store gets a name that sorts before its own, so that the directory has a valid newest store at every moment. */
async function replaceStore(disk: Disk, folder: DataFolder, from: string, staging: string): Promise<string> {
  const to = storeFolder(folder, parseStoreIndex(basename(from)));
  if (from === to) {
    await disk.rename(from, to + REPLACED_SUFFIX);
    await disk.syncFolder(folder.stores);
  }
  await disk.rename(staging, to);
  await disk.syncFolder(folder.stores);
  return to;
}

/** Returns the free space that a migration needs at most. It copies everything but the value files. */
export async function migrationBytes(disk: Disk, path: string): Promise<number> {
  let bytes = 0;
  // A running member may delete a file at any time.
  for (const name of await disk.list(path))
    if (/\.(ldb|log)$/.test(name)) bytes += (await sizeOfFile(disk, join(path, name))) ?? 0;
  return bytes * ROW_GROWTH + SPACE_MARGIN_BYTES;
}

/** Returns the error for a migration that lacks the space for this many bytes. */
export function lackOfSpaceError(folder: DataFolder, bytes: number, format: number, cause?: DiskError): Error {
  const wayBack = format < DATA_FORMAT ? ", so the previous release can still run on it" : "";
  return new DataFolderError(
    `data directory ${folder.root}: the migration to format ${String(DATA_FORMAT)} needs up to ${formatSpace(bytes)} of ` +
      `free space: free up space or enlarge the volume, and start again. The data is unchanged${wayBack}`,
    { cause },
  );
}

/** Keeps older releases out. They would not find the records. */
async function raiseFormat({ disk, folder, logger }: RecoverOptions): Promise<void> {
  const format = await readFormat(disk, folder);
  if (format === DATA_FORMAT) return;
  if (format === STANDBY_FORMAT) await writeStandbyMarker(disk, folder);
  await writeFormat(disk, folder);
  logger.info("raised the format of the data directory; older releases cannot open it", {
    "data-dir": folder.root,
    from: format,
    to: DATA_FORMAT,
  });
}

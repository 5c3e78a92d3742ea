import { basename, dirname, join } from "node:path";
import type { Disk } from "../../lib/ports/disk.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import type { DataFolder } from "./data-folder.ts";
import { DATA_FORMAT, readFormat, writeFormat } from "./format-file.ts";
import type { RecoveredMember, RecoverOptions } from "./recovered.ts";
import { writeStandbyMarker } from "./safeguards/standby-marker.ts";
import { must } from "../../lib/base/assert.ts";
import { writeReadme } from "./safeguards/etcd-guard.ts";
import { newestStoreFolder } from "./store/store-folders.ts";

/** This format differed from the one before it only in that the cluster had had a standby. */
const STANDBY_FORMAT = 3;

/**
 * Brings a restarted member's data directory to the current format, and lets its store add checksums in the background.
 * Call it after all checks of the data, so that a refused start changes nothing. Every step is safe to repeat. On a
 * full disk the member serves all the same, and its next start tries again.
 */
export async function migrateDataFolder(options: RecoverOptions, member: RecoveredMember): Promise<RecoveredMember> {
  const { disk, folder, openStore, logger } = options;
  const from = member.replica.storeFolder;
  if (dirname(from) === folder.stores && (await readFormat(disk, folder)) === DATA_FORMAT) return member;
  await member.replica.store.close();
  try {
    await raiseFormat(options);
    await moveStore(disk, folder, from);
    await writeReadme(disk, folder);
  } catch (error) {
    // EXDEV means that `member/snap` is on another volume.
    if (!(error instanceof DiskError && (error.isFull || error.code === "EXDEV"))) throw error;
    logger.warn("failed to migrate the data directory; the next start tries again", { error: error.message });
  }
  const storeFolder = must(await newestStoreFolder(disk, folder));
  const store = await openStore(storeFolder, { migrates: (await readFormat(disk, folder)) === DATA_FORMAT });
  return { ...member, replica: { ...member.replica, store, storeFolder } };
}

/** Checks whether the format file alone records that the cluster has had a standby. */
export async function hasStandbyFormat(disk: Disk, folder: DataFolder): Promise<boolean> {
  return (await readFormat(disk, folder)) === STANDBY_FORMAT;
}

/** Moves a store from where older formats keep it. */
export async function moveStore(disk: Disk, folder: DataFolder, from: string): Promise<void> {
  const to = join(folder.stores, basename(from));
  if (from === to) return;
  await disk.makeFolder(folder.stores);
  await disk.syncFolder(folder.snapshots);
  await disk.rename(from, to);
  for (const path of [folder.stores, folder.member]) await disk.syncFolder(path);
}

/** Keeps older releases out. They would find no store, or take the checksums for parts of the values. */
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

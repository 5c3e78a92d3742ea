import { join } from "node:path";
import { setImmediate as nextIteration } from "node:timers/promises";
import type { RowStore } from "../backend/store.ts";
import { CheckedRows, writeFirstGroups } from "../checksums/checked-rows.ts";
import { damagedDigestsError, isCurrentFormat, readGroups } from "../checksums/row-groups.ts";
import { writeDurableFile } from "../disk/durable-file.ts";
import { nodeDisk, readableFilesDisk } from "../disk/node-disk.ts";
import type { Manifest, TableFile } from "../leveldb/leveldb-manifest.ts";
import { openLeveldownStore, type MemberStoreOptions } from "../leveldb/leveldown-store.ts";
import { checkForMember, checkForTool, checkUncheckedRows } from "./check-tables.ts";
import type { DamagedRows } from "../backend/damaged-rows.ts";
import { withoutDamagedBlocks } from "../old-formats/without-damaged-blocks.ts";

/**
 * Exists once every row of the store has a checksum. Without it, damage that hides all digests would make the rows look
 * like those of an older format.
 */
export const CHECKSUMS_FILE = "checksums";

export interface OpenRowsOptions {
  readonly member?: MemberStoreOptions | undefined;
  /** Chooses the tables that a tool verifies before it opens the store. By default, those are all. */
  readonly tablesToCheck?: (manifest: Manifest) => readonly TableFile[];
}

/** The rows of an open store. */
export interface OpenRows {
  readonly rows: RowStore;
  /** The same rows as LevelDB has them, with their checksums. */
  readonly stored: RowStore;
  readonly isOldFormat: boolean;
}

/** Opens or creates the LevelDB database in a folder, with the checksums of its rows. */
export async function openRows(folder: string, options: OpenRowsOptions): Promise<OpenRows> {
  const { member } = options;
  const hasChecksums = await nodeDisk.exists(join(folder, CHECKSUMS_FILE));
  // This stays undefined for a new database.
  let damaged: readonly DamagedRows[] | undefined;
  const opened = await openLeveldownStore(folder, member, async (manifest) => {
    damaged = [];
    if (!member) await checkForTool(folder, manifest, options.tablesToCheck?.(manifest) ?? manifest.tables);
    else if (hasChecksums) await checkForMember(folder, manifest);
    else damaged = await checkUncheckedRows(folder, manifest);
  });
  const stored = damaged && damaged.length > 0 ? withoutDamagedBlocks(opened, damaged) : opened;
  try {
    const groups = damaged || hasChecksums ? await readGroups(stored, folder) : await writeFirstGroups(stored);
    if (!groups && hasChecksums) throw damagedDigestsError(folder);
    if (!groups) return { rows: stored, stored, isOldFormat: true };
    if (groups.isComplete || !hasChecksums) {
      if (groups.isComplete && !hasChecksums)
        await writeDurableFile(readableFilesDisk, join(folder, CHECKSUMS_FILE), "");
      const rows = new CheckedRows(stored, groups, { folder, nextIteration, onDamage: member?.onUnreadable });
      return { rows, stored, isOldFormat: !isCurrentFormat(groups) };
    }
  } catch (error) {
    await stored.close();
    throw error;
  }
  // The end of LevelDB's log is lost, and with it the last steps that added checksums.
  await stored.close();
  await nodeDisk.remove(join(folder, CHECKSUMS_FILE));
  return openRows(folder, options);
}

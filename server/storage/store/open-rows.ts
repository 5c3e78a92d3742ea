import { join } from "node:path";
import { setImmediate as nextIteration } from "node:timers/promises";
import type { RowStore } from "../backend/store.ts";
import { assert } from "../../lib/base/assert.ts";
import { CheckedRows, hasRows, writeFirstGroups } from "../checksums/checked-rows.ts";
import { DEFAULT_GROUP_LIMITS } from "../checksums/group-editor.ts";
import { damagedDigestsError, firstGroups, readGroups, type RowGroups } from "../checksums/row-groups.ts";
import { writeDurableFile } from "../disk/durable-file.ts";
import { nodeDisk, readableFilesDisk } from "../disk/node-disk.ts";
import type { Manifest, TableFile } from "../leveldb/leveldb-manifest.ts";
import { openLeveldownStore, type MemberStoreOptions } from "../leveldb/leveldown-store.ts";
import type { TableCheck } from "../leveldb/row-guard.ts";
import { writeDamagedRows } from "../leveldb/migration/damaged-rows-file.ts";
import { LINKS_FOLDER } from "../leveldb/migration/linked-tables.ts";
import { StoreMigration, verifyRead, type UncheckedTables } from "../leveldb/migration/store-migration.ts";
import { checkForMember, checkForTool, markAsClosed, protectUncheckedRows } from "./check-tables.ts";

/**
 * Exists once every row of the store has a checksum. Without it, damage that hides all digests would make the rows look
 * like those of an older format.
 */
export const CHECKSUMS_FILE = "checksums";

export interface OpenRowsOptions {
  readonly member?: MemberStoreOptions | undefined;
  /** Whether a member adds checksums to rows of an older format. The data directory must have the current format. */
  readonly migrates?: boolean;
  /** Whether the folder is new, and the caller discards it unless a synced write has completed the store. */
  readonly isImport?: boolean;
  /** Chooses the tables that a tool verifies before it opens the store. By default, those are all. */
  readonly tablesToCheck?: (manifest: Manifest) => readonly TableFile[];
}

/** The rows of a store, and what must happen when it closes. */
export interface OpenRows {
  readonly rows: RowStore;
  /** Whether the store is entirely in an older format, in which it must stay. */
  readonly isOldFormat: boolean;
  readonly hasUncheckedRows: () => boolean;
  readonly beforeClose: () => Promise<void>;
  readonly afterClose: () => Promise<void>;
}

/** Opens or creates the LevelDB database in a folder, with the checksums of its rows. */
export async function openRows(folder: string, options: OpenRowsOptions): Promise<OpenRows> {
  const { member, migrates = false, isImport = false } = options;
  const hasChecksums = await nodeDisk.exists(join(folder, CHECKSUMS_FILE));
  assert(!(isImport && hasChecksums), "an import begins in a new folder");
  let unchecked: UncheckedTables | undefined;
  const checkTables: TableCheck = async (manifest) => {
    if (!member) return checkForTool(folder, manifest, options.tablesToCheck?.(manifest) ?? manifest.tables);
    if (hasChecksums) return checkForMember(folder, manifest);
    unchecked = await protectUncheckedRows(folder, manifest, member, migrates);
    return unchecked.guard;
  };
  const stored = await openLeveldownStore(folder, member, checkTables);
  try {
    const groups = isImport ? firstGroups(true) : await findGroups(stored, folder, hasChecksums, migrates);
    if (!groups)
      return { rows: stored, isOldFormat: true, hasUncheckedRows: () => true, beforeClose: done, afterClose: done };
    if (groups.isComplete || !hasChecksums)
      return await withChecksums(stored, groups, folder, {
        member,
        isImport,
        hasChecksums,
        unchecked: migrates ? unchecked : undefined,
      });
  } catch (error) {
    await stored.close();
    throw error;
  }
  // The end of LevelDB's log is lost, and with it the last steps of the migration.
  await stored.close();
  await nodeDisk.remove(join(folder, CHECKSUMS_FILE));
  return openRows(folder, options);
}

/** With `unchecked`, this also starts the migration. */
async function withChecksums(
  stored: RowStore,
  groups: RowGroups,
  folder: string,
  {
    member,
    isImport,
    hasChecksums,
    unchecked,
  }: Pick<OpenRowsOptions, "member" | "isImport"> & {
    readonly hasChecksums: boolean;
    readonly unchecked: UncheckedTables | undefined;
  },
): Promise<OpenRows> {
  const rows = new CheckedRows(stored, groups, {
    folder,
    limits: DEFAULT_GROUP_LIMITS,
    nextIteration,
    isImport,
    onDamage: member?.onUnreadable,
    verifyUnchecked: unchecked && ((bounds) => verifyRead(unchecked, bounds)),
  });
  const finish = (): Promise<void> => markAsChecked(folder);
  const migration = member && unchecked && new StoreMigration({ ...unchecked, folder, rows, member, finish });
  if (!migration && groups.isComplete && !hasChecksums) await finish();
  return {
    rows,
    isOldFormat: false,
    hasUncheckedRows: () => rows.hasUncheckedRows,
    beforeClose: migration ? () => migration.stop() : done,
    afterClose: member ? () => markAsClosed(folder) : done,
  };
}

async function done(): Promise<void> {}

/** Returns a store's groups, and creates them for a new store and for a migration. */
async function findGroups(
  rows: RowStore,
  folder: string,
  hasChecksums: boolean,
  migrates: boolean,
): Promise<RowGroups | undefined> {
  const groups = await readGroups(rows, folder);
  if (groups) return groups;
  if (hasChecksums) throw damagedDigestsError(folder);
  const isEmpty = !(await hasRows(rows, { from: Uint8Array.of(0), to: undefined }));
  return isEmpty || migrates ? writeFirstGroups(rows, isEmpty) : undefined;
}

async function markAsChecked(folder: string): Promise<void> {
  await nodeDisk.remove(join(folder, LINKS_FOLDER));
  await writeDamagedRows(folder, []);
  // Older formats kept a damaged table under a second name.
  for (const name of await nodeDisk.list(folder))
    if (name.endsWith(".damaged")) await nodeDisk.remove(join(folder, name));
  await writeDurableFile(readableFilesDisk, join(folder, CHECKSUMS_FILE), "");
}

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate as nextIteration } from "node:timers/promises";
import type { RowStore } from "../../backend/store.ts";
import { CheckedRows, hasRows, writeFirstGroups } from "../../checksums/checked-rows.ts";
import { DEFAULT_GROUP_LIMITS } from "../../checksums/group-editor.ts";
import { damagedDigestsError, readGroups, type RowGroups } from "../../checksums/row-groups.ts";
import { writeDurableFile } from "../../files/durable-file.ts";
import { DamageError } from "../../ports/damage-error.ts";
import { fileSize } from "../disk/file-stats.ts";
import { nodeDisk, readableFilesDisk } from "../disk/node-disk.ts";
import type { Manifest, TableFile } from "../leveldb/leveldb-manifest.ts";
import { isDisordered, newestTables, rejectDamagedTables } from "../leveldb/leveldown-damage.ts";
import { openLeveldownStore, type MemberStoreOptions } from "../leveldb/leveldown-store.ts";
import type { TableCheck } from "../leveldb/row-guard.ts";
import { readDamagedRows, writeDamagedRows } from "../migration/damaged-rows-file.ts";
import { LinkedTables, LINKS_FOLDER, replacedTables } from "../migration/linked-tables.ts";
import { StoreMigration, verifyRead, type UncheckedTables } from "../migration/store-migration.ts";
import { guardUncheckedRows } from "../migration/unchecked-rows-guard.ts";

/**
 * Exists once every row of the store has a checksum. Without it, damage that hides all digests would make the rows look
 * like those of an older format.
 */
export const CHECKSUMS_FILE = "checksums";
/** Exists while a member has the store open, and after a crash. */
const IN_USE_FILE = "in-use";

export interface OpenRowsOptions {
  readonly member?: MemberStoreOptions | undefined;
  /** Whether a member adds checksums to rows of an older format. The data directory must have the current format. */
  readonly migrates?: boolean;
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
  const { member, migrates = false } = options;
  const hasChecksums = await nodeDisk.exists(join(folder, CHECKSUMS_FILE));
  let unchecked: UncheckedTables | undefined;
  const checkTables: TableCheck = async (manifest) => {
    if (!member) return checkForTool(folder, manifest, options.tablesToCheck?.(manifest) ?? manifest.tables);
    if (hasChecksums) return checkForMember(folder, manifest);
    unchecked = await protectUncheckedRows(folder, manifest, member, migrates);
    return unchecked.guard;
  };
  const stored = await openLeveldownStore(folder, member, checkTables);
  try {
    const groups = await findGroups(stored, folder, hasChecksums, migrates);
    if (!groups)
      return { rows: stored, isOldFormat: true, hasUncheckedRows: () => true, beforeClose: done, afterClose: done };
    if (groups.isComplete || !hasChecksums)
      return await withChecksums(stored, groups, folder, {
        member,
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
    hasChecksums,
    unchecked,
  }: Pick<OpenRowsOptions, "member"> & {
    readonly hasChecksums: boolean;
    readonly unchecked: UncheckedTables | undefined;
  },
): Promise<OpenRows> {
  const rows = new CheckedRows(stored, groups, {
    folder,
    limits: DEFAULT_GROUP_LIMITS,
    nextIteration,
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
    afterClose: member ? () => nodeDisk.remove(join(folder, IN_USE_FILE)) : done,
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

/** A tool refuses all damage, also that which LevelDB has copied to other tables in a store without checksums. */
async function checkForTool(folder: string, manifest: Manifest, tables: readonly TableFile[]): Promise<undefined> {
  const recorded = await readDamagedRows(folder);
  const isLive = (file: string): boolean => manifest.tables.some(({ path }) => path === file);
  const copied = recorded.find(({ damage }) => !isLive(damage.file));
  if (copied) throw new DamageError("open", copied.damage);
  const suspects = manifest.tables.filter(({ path }) => recorded.some(({ damage }) => damage.file === path));
  return rejectDamagedTables([...new Set([...suspects, ...tables]), ...(await replacedTables(folder, manifest))]);
}

/**
 * A member reads no table unless it has crashed. LevelDB aborts the process on keys that damage has put out of order, and
 * would do so after every start, without naming the file.
 */
async function checkForMember(folder: string, manifest: Manifest): Promise<undefined> {
  const inUse = join(folder, IN_USE_FILE);
  const suspects = (await nodeDisk.exists(inUse)) ? [...newestTables(manifest)] : [];
  for (const table of manifest.tables) if ((await fileSize(table.path)) < table.sizeBytes) suspects.unshift(table);
  await rejectDamagedTables(suspects, isDisordered);
  // LevelDB may abort as soon as it opens. The member must start even if the disk is full.
  return writeFile(inUse, "").then(
    () => undefined,
    () => undefined,
  );
}

async function protectUncheckedRows(
  folder: string,
  manifest: Manifest,
  member: MemberStoreOptions,
  migrates: boolean,
): Promise<UncheckedTables> {
  const guard = await guardUncheckedRows(folder, manifest);
  const tables = new LinkedTables(folder, async (found) => {
    await guard.remember(found);
    if (found[0]) member.onUnreadable(new DamageError("read", found[0].damage));
  });
  // LevelDB may begin a compaction as soon as it opens.
  if (migrates) await tables.update();
  return { guard, tables };
}

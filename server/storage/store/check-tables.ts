import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DamageError } from "../../lib/ports/damage-error.ts";
import { fileSize } from "../disk/file-stats.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { readManifest, type Manifest, type TableFile } from "../leveldb/leveldb-manifest.ts";
import { findDamagedBlocks, isDisordered, newestTables, rejectDamagedTables } from "../leveldb/leveldown-damage.ts";
import { compareBytes } from "../../lib/base/bytes.ts";
import type { DamagedRows } from "../backend/damaged-rows.ts";
import { readDamagedRows, replacedTables } from "../leveldb/recorded-damage.ts";

/** Exists while a member has the store open, and after a crash. */
const IN_USE_FILE = "in-use";

/** A tool refuses all damage, also that which LevelDB has copied to other tables in a store without checksums. */
export async function checkForTool(folder: string, manifest: Manifest, tables: readonly TableFile[]): Promise<void> {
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
export async function checkForMember(folder: string, manifest: Manifest): Promise<void> {
  const suspects = (await wasLeftOpen(folder)) ? [...newestTables(manifest)] : [];
  for (const table of manifest.tables) if ((await fileSize(table.path)) < table.sizeBytes) suspects.unshift(table);
  await rejectDamagedTables(suspects, isDisordered);
  // LevelDB may abort as soon as it opens. The member must start even if the disk is full.
  await writeFile(join(folder, IN_USE_FILE), "").catch(() => undefined);
}

/**
 * A member reads every table of a store whose rows lack checksums, because LevelDB would serve their wrong bytes. It
 * accepts only the damage with which an earlier member has served, and returns what has not been repaired.
 */
export async function checkUncheckedRows(folder: string, manifest: Manifest): Promise<readonly DamagedRows[]> {
  const recorded = await readDamagedRows(folder);
  const isRecorded = ({ first, last }: DamagedRows): boolean =>
    recorded.some((known) => compareBytes(known.first, first) <= 0 && compareBytes(last, known.last) <= 0);
  const tables = [...manifest.tables, ...(await replacedTables(folder, manifest))];
  await rejectDamagedTables(tables, (block) => !isRecorded(block) || isDisordered(block));
  const damaged: DamagedRows[] = [];
  for (const rows of recorded) {
    const table = manifest.tables.find(({ path }) => path === rows.damage.file);
    // If the table is gone, LevelDB has copied its wrong bytes to others.
    if (!table || (await findDamagedBlocks(table)).length > 0) damaged.push(rows);
  }
  return damaged;
}

/**
 * A migration reads every row, so it must not begin if one of them would abort LevelDB. The store may be open, and LevelDB
 * may replace a table meanwhile.
 */
export async function checkForMigration(folder: string): Promise<void> {
  for (const table of (await readManifest(folder)).tables) {
    const found = (await findDamagedBlocks(table)).find(isDisordered);
    if (found && (await nodeDisk.exists(table.path))) throw new DamageError("open", found.damage);
  }
}

/** Checks whether a member has the store open, or had when it crashed or was copied. */
export function wasLeftOpen(folder: string): Promise<boolean> {
  return nodeDisk.exists(join(folder, IN_USE_FILE));
}

/** Records that a member has closed the store cleanly. */
export function markAsClosed(folder: string): Promise<void> {
  return nodeDisk.remove(join(folder, IN_USE_FILE));
}

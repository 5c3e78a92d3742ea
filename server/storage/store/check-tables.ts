import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DamageError } from "../../lib/ports/damage-error.ts";
import { fileSize } from "../disk/file-stats.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import type { Manifest, TableFile } from "../leveldb/leveldb-manifest.ts";
import { isDisordered, newestTables, rejectDamagedTables } from "../leveldb/leveldown-damage.ts";
import type { MemberStoreOptions } from "../leveldb/leveldown-store.ts";
import { readDamagedRows } from "../leveldb/migration/damaged-rows-file.ts";
import { LinkedTables, replacedTables } from "../leveldb/migration/linked-tables.ts";
import type { UncheckedTables } from "../leveldb/migration/store-migration.ts";
import { guardUncheckedRows } from "../leveldb/migration/unchecked-rows-guard.ts";

/** Exists while a member has the store open, and after a crash. */
const IN_USE_FILE = "in-use";

/** A tool refuses all damage, also that which LevelDB has copied to other tables in a store without checksums. */
export async function checkForTool(
  folder: string,
  manifest: Manifest,
  tables: readonly TableFile[],
): Promise<undefined> {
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
export async function checkForMember(folder: string, manifest: Manifest): Promise<undefined> {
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

/** Guards the tables of an older format, and keeps those that a migration still needs. */
export async function protectUncheckedRows(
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

/** Records that a member has closed the store cleanly. */
export function markAsClosed(folder: string): Promise<void> {
  return nodeDisk.remove(join(folder, IN_USE_FILE));
}

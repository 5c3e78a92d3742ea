import { link, readdir, readFile, rm, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import type { DamagedRows } from "../../backend/damaged-rows.ts";
import { replaceFile } from "../disk/replace-file.ts";

/**
 * The file in a store's folder that lists the damage that a running member has found in tables. LevelDB may compact a
 * damaged table, and then writes the wrong rows with valid checksums. This file then tells which rows are wrong.
 */
const DAMAGED_ROWS_FILE = "damaged-rows.json";
/** Each listed table has a second name with this suffix, so that a salvage finds it after LevelDB has deleted it. */
export const KEPT_TABLE_SUFFIX = ".damaged";

type SavedDamage = Readonly<Record<"table" | "reason" | "first" | "last", string>>;

/** Reads the list. It is empty if the file is missing or unreadable. */
export async function readDamagedRows(folder: string): Promise<readonly DamagedRows[]> {
  try {
    const saved = JSON.parse(await readFile(join(folder, DAMAGED_ROWS_FILE), "utf8")) as readonly SavedDamage[];
    return saved.map(({ table, reason, first, last }) => ({
      damage: { file: join(folder, table), reason },
      first: Buffer.from(first, "hex"),
      last: Buffer.from(last, "hex"),
    }));
  } catch {
    return [];
  }
}

/** Replaces the list atomically, and keeps exactly its tables. */
export async function writeDamagedRows(folder: string, list: readonly DamagedRows[]): Promise<void> {
  const path = join(folder, DAMAGED_ROWS_FILE);
  await keepTables(folder, new Set(list.map(({ damage }) => basename(damage.file))));
  if (list.length === 0) return rm(path, { force: true });
  const saved = list.map(({ damage: { file, reason }, first, last }): SavedDamage => {
    return { table: basename(file), reason, first: hex(first), last: hex(last) };
  });
  await replaceFile(path, JSON.stringify(saved));
}

/** Checks whether a table is still the file that was kept. If it has been replaced, LevelDB may have the old one open. */
export async function isKeptTable(path: string): Promise<boolean> {
  const [table, kept] = await Promise.all(
    [path, path + KEPT_TABLE_SUFFIX].map((file) => stat(file).catch(() => undefined)),
  );
  return table !== undefined && table.ino === kept?.ino;
}

async function keepTables(folder: string, tables: ReadonlySet<string>): Promise<void> {
  // A link fails if it exists, if the table is gone, or if the file system has none. The list is needed all the same.
  for (const table of tables)
    await link(join(folder, table), join(folder, table + KEPT_TABLE_SUFFIX)).catch(() => undefined);
  for (const name of await readdir(folder)) {
    if (name.endsWith(KEPT_TABLE_SUFFIX) && !tables.has(basename(name, KEPT_TABLE_SUFFIX)))
      await rm(join(folder, name), { force: true });
  }
}

function hex(key: Uint8Array): string {
  return Buffer.from(key).toString("hex");
}

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { DamagedRows } from "../backend/damaged-rows.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { fileSize } from "../disk/file-stats.ts";
import { LAST_KEY } from "./database-handle.ts";
import type { Manifest, TableFile } from "./leveldb-manifest.ts";
import { fileNumbers, numberedPath } from "../backend/numbered-files.ts";

/**
 * The file in which a member of format 4 has listed the damage in tables whose rows lack checksums. LevelDB may compact a
 * damaged table, and then writes the wrong rows with valid checksums. This file then tells which rows are wrong.
 */
const DAMAGED_ROWS_FILE = "damaged-rows.json";

/** The folder in which such a member has kept a hard link to each table, until it had verified the table. */
export const LINKS_FOLDER = "migration";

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

/** Returns the linked tables that LevelDB has replaced. The manifest has forgotten their keys, so these may be any. */
export async function replacedTables(folder: string, { tables }: Manifest): Promise<readonly TableFile[]> {
  const links = join(folder, LINKS_FOLDER);
  const live = new Set(tables.map(({ number }) => number));
  const linked = (await nodeDisk.exists(links)) ? fileNumbers(await nodeDisk.list(links), ".ldb") : [];
  const replaced: TableFile[] = [];
  for (const number of linked.filter((one) => !live.has(one))) {
    const path = numberedPath(links, number, ".ldb");
    replaced.push({ path, number, level: 0, sizeBytes: await fileSize(path), first: Uint8Array.of(0), last: LAST_KEY });
  }
  return replaced;
}

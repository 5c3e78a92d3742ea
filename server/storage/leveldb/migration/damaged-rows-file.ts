import { readFile, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import type { DamagedRows } from "../../backend/damaged-rows.ts";
import { writeDurableFile } from "../../disk/durable-file.ts";
import { readableFilesDisk } from "../../disk/node-disk.ts";

/**
 * The file in a store's folder that lists the damage that a member has found in tables whose rows lack checksums. LevelDB may compact a
 * damaged table, and then writes the wrong rows with valid checksums. This file then tells which rows are wrong.
 */
const DAMAGED_ROWS_FILE = "damaged-rows.json";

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

/** Replaces the list atomically. */
export async function writeDamagedRows(folder: string, list: readonly DamagedRows[]): Promise<void> {
  const path = join(folder, DAMAGED_ROWS_FILE);
  if (list.length === 0) return rm(path, { force: true });
  const saved = list.map(({ damage: { file, reason }, first, last }): SavedDamage => {
    return { table: basename(file), reason, first: hex(first), last: hex(last) };
  });
  await writeDurableFile(readableFilesDisk, path, JSON.stringify(saved));
}

function hex(key: Uint8Array): string {
  return Buffer.from(key).toString("hex");
}

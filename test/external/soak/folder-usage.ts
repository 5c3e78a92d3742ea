import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";

/** What each name counts for, so that empty files and folders cannot pile up unnoticed. */
const ENTRY_BYTES = 256;

/** Returns the bytes of each kind of file in a folder. A kind is a path without its numbers, such as `wal/N-N.wal`. */
export function folderUsage(folder: string): ReadonlyMap<string, number> {
  const usage = new Map<string, number>();
  for (const path of readdirSync(folder, { recursive: true, encoding: "utf8" })) {
    const stats = statSync(join(folder, path), { throwIfNoEntry: false });
    const kind = path.replace(/[\da-f]{16}|\d+/g, "N");
    usage.set(kind, (usage.get(kind) ?? 0) + ENTRY_BYTES + (stats?.isFile() ? stats.size : 0));
  }
  return usage;
}

import { dirname } from "node:path";
import type { Disk } from "../../lib/ports/disk.ts";

/**
 * Creates a folder and its missing parents, and syncs their directory entries. Even a synced file is lost in a power
 * failure if its folder's entry was never synced. The entry is synced even if the folder exists, because an earlier
 * start may have crashed between creating and syncing it.
 */
export async function makeDurableFolder(disk: Disk, path: string): Promise<void> {
  let topmost = path;
  for (let current = path; current !== dirname(current) && !(await disk.exists(current)); current = dirname(current))
    topmost = current;
  await disk.makeFolder(path);
  for (let current = path; ; current = dirname(current)) {
    await disk.syncFolder(dirname(current));
    if (current === topmost) return;
  }
}

import { dirname } from "node:path";
import { restoringFolder } from "../../member/data-dir/data-folder.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";

/** Runs a restore with a temporary folder in its target data directory. A failure leaves no folder behind. */
export async function withScratchFolder<T>(root: string, restore: (scratch: string) => Promise<T>): Promise<T> {
  // The name makes a later restore treat the folder as a leftover, and not as data.
  const scratch = `${restoringFolder(root)}.scratch`;
  let created = scratch;
  while (!(await nodeDisk.exists(dirname(created)))) created = dirname(created);
  let result: T;
  try {
    await nodeDisk.remove(scratch);
    await nodeDisk.makeFolder(scratch);
    result = await restore(scratch);
  } catch (error) {
    await nodeDisk.remove(created);
    throw error;
  }
  await nodeDisk.remove(scratch);
  // The restore has synced only the folders that it created itself.
  for (let path = scratch; path !== dirname(created); path = dirname(path)) await nodeDisk.syncFolder(dirname(path));
  return result;
}

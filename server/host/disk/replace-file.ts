import { rename, rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { DiskError } from "../../ports/disk-error.ts";
import { nodeDisk } from "./node-disk.ts";

/**
 * Replaces a file in a store's folder atomically and durably. The file gets the same mode as LevelDB's own, so a member
 * can read one that root has written.
 */
export async function replaceFile(path: string, content: string | Uint8Array): Promise<void> {
  const temporaryPath = `${path}.new`;
  try {
    await rm(temporaryPath, { force: true });
    await writeFile(temporaryPath, content, { flush: true });
    await rename(temporaryPath, path);
  } catch (error) {
    throw new DiskError("write", path, error);
  }
  await nodeDisk.syncFolder(dirname(path));
}

import { statfs } from "node:fs/promises";
import { DiskError } from "../../ports/disk-error.ts";

/** LevelDB needs a few new files to open again. */
const LEAST_FREE_FILES = 16;

/** Bytes that a process without special rights can still write to the file system of a folder; 0 if it is running out of inodes. */
export async function freeBytes(folder: string): Promise<number> {
  try {
    const { bavail, bsize, files, ffree } = await statfs(folder);
    // Some file systems do not count their inodes.
    return files > 0 && ffree < LEAST_FREE_FILES ? 0 : bavail * bsize;
  } catch (error) {
    throw new DiskError("stat file system of", folder, error);
  }
}

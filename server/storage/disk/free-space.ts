import { statfs } from "node:fs/promises";
import { DiskError } from "../../lib/ports/disk-error.ts";

/** A file system with fewer free inodes counts as full, because LevelDB needs to create a few files when it reopens. */
const MIN_FREE_INODES = 16;
const UNKNOWN_BYTES = Number.MAX_SAFE_INTEGER;

/**
 * Returns the free space, in bytes, that an unprivileged process can use on a folder's file system. Returns 0 if the
 * file system is almost out of inodes. One that reports no size, as ramfs and many FUSE drivers do, is never full.
 */
export async function freeBytes(folder: string): Promise<number> {
  try {
    // Blocks are counted in units of `frsize`. `bsize` is the preferred size of a transfer, which is 1 MiB on virtiofs.
    const { blocks, bavail, frsize, files, ffree } = await statfs(folder);
    if (blocks === 0) return UNKNOWN_BYTES;
    // Some file systems do not count their inodes.
    return files > 0 && ffree < MIN_FREE_INODES ? 0 : bavail * frsize;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOSYS") return UNKNOWN_BYTES;
    throw new DiskError("stat file system of", folder, error);
  }
}

import * as fs from "node:fs/promises";
import { join, resolve } from "node:path";
import type { DiskLock } from "../../ports/disk.ts";
import { DiskError } from "../../ports/disk-error.ts";
import { holdProcessLock } from "./process-lock.ts";

/**
 * Takes the lock of `holdProcessLock` without writing to its folder. The lock's database is created in `scratch`, with
 * a link to the original LOCK file. Returns undefined if that file is missing or on a read-only mount.
 */
export async function borrowProcessLock(folder: string, scratch: string): Promise<DiskLock | undefined> {
  const original = resolve(folder, "LOCK");
  try {
    await fs.access(original, fs.constants.W_OK);
  } catch (error) {
    const failure = new DiskError("lock", folder, error);
    if (failure.code === "ENOENT" || failure.code === "EROFS") return undefined;
    throw failure;
  }
  return lockThroughLink(original, scratch);
}

/** Takes a POSIX write lock on an existing file, through a lock database in `scratch` whose LOCK file links to it. */
export async function lockThroughLink(file: string, scratch: string): Promise<DiskLock> {
  try {
    await fs.mkdir(scratch, { recursive: true, mode: 0o700 });
    await fs.symlink(resolve(file), join(scratch, "LOCK"));
  } catch (error) {
    throw new DiskError("lock", file, error);
  }
  return holdProcessLock(scratch);
}

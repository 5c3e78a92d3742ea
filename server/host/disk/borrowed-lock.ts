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
    await fs.mkdir(scratch, { recursive: true, mode: 0o700 });
    await fs.symlink(original, join(scratch, "LOCK"));
  } catch (error) {
    const failure = new DiskError("lock", folder, error);
    if (failure.code === "ENOENT" || (failure.code === "EROFS" && (error as { path?: string }).path === original))
      return undefined;
    throw failure;
  }
  return holdProcessLock(scratch);
}

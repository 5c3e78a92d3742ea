import { stat } from "node:fs/promises";
import { DiskError } from "../../lib/ports/disk-error.ts";

/** Returns a file's size and modification time, or undefined if the file does not exist. */
export async function fileStats(
  path: string,
): Promise<{ readonly size: number; readonly modifiedMs: number } | undefined> {
  try {
    const { size, mtimeMs } = await stat(path);
    return { size, modifiedMs: mtimeMs };
  } catch (cause) {
    const error = new DiskError("stat", path, cause);
    if (error.code === "ENOENT") return undefined;
    throw error;
  }
}

/** Returns a file's size, or 0 if the file does not exist. */
export async function fileSize(path: string): Promise<number> {
  return (await fileStats(path))?.size ?? 0;
}

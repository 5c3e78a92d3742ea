import * as fs from "node:fs/promises";
import { basename, join } from "node:path";
import { DiskError } from "../../lib/ports/disk-error.ts";

const COPY_CHUNK_BYTES = 1024 * 1024;

/** Links a file into a folder, or copies it if the file system has no links. */
export async function shareWith(path: string, folder: string): Promise<void> {
  await fs.link(path, join(folder, basename(path))).catch(() => copyTo(path, folder));
}

/** Copies a file into a folder. `copyFile` also calls `fchown`, for which a hardened unit's filter kills the process. */
export async function copyTo(path: string, folder: string): Promise<void> {
  const target = join(folder, basename(path));
  try {
    await using source = await fs.open(path);
    const { mode } = await source.stat();
    await fs.writeFile(target, source.createReadStream({ highWaterMark: COPY_CHUNK_BYTES }), {
      flag: "wx",
      mode,
      flush: true,
    });
  } catch (error) {
    throw new DiskError("copy", path, error);
  }
}

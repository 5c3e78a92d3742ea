import { dirname } from "node:path";
import type { Disk } from "../../lib/ports/disk.ts";

/** The read limit, which is far above the size of any of a member's metadata files. */
const MAX_BYTES = 1024 * 1024;

/** Reads a small text file. Returns undefined if it does not exist. */
export async function readSmallFile(disk: Disk, path: string): Promise<string | undefined> {
  if (!(await disk.exists(path))) return undefined;
  const file = await disk.open(path, "read");
  try {
    return Buffer.from(await file.read(0, MAX_BYTES)).toString("utf8");
  } finally {
    await file.close();
  }
}

/** Replaces a small file atomically and durably. After a crash, the file has either its old or its new contents. */
export async function writeDurableFile(disk: Disk, path: string, content: string | Uint8Array): Promise<void> {
  await replaceFile(disk, path, async (temporaryPath) => {
    const file = await disk.open(temporaryPath, "create");
    try {
      await file.write([Buffer.from(content)], 0);
      await file.datasync();
    } finally {
      await file.close();
    }
  });
  await disk.syncFolder(dirname(path));
}

/**
 * Has `write` create a temporary file, and renames that to `path` once it is complete. A failure leaves no temporary
 * file behind. It syncs nothing.
 */
export async function replaceFile<T>(
  disk: Disk,
  path: string,
  write: (temporaryPath: string) => Promise<T>,
  temporaryPath = `${path}.new`,
): Promise<T> {
  await disk.remove(temporaryPath);
  try {
    const written = await write(temporaryPath);
    await disk.rename(temporaryPath, path);
    return written;
  } catch (error) {
    // The first error names the cause.
    await disk.remove(temporaryPath).catch(() => undefined);
    throw error;
  }
}

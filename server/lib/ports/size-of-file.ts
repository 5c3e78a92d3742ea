import { DiskError } from "./disk-error.ts";
import type { Disk } from "./disk.ts";

/** Returns a file's size, or undefined if the file does not exist. */
export async function sizeOfFile(disk: Disk, path: string): Promise<number | undefined> {
  const file = await disk.open(path, "read").catch((error: unknown) => {
    if (!(error instanceof DiskError && error.code === "ENOENT")) throw error;
  });
  if (!file) return undefined;
  return file.size().finally(() => file.close());
}

import { DiskError } from "../../../server/lib/ports/disk-error.ts";
import type { Disk } from "../../../server/lib/ports/disk.ts";

/** The largest Secret or ConfigMap that Kubernetes accepts. */
const MAX_BYTES = 1024 * 1024;

/**
 * Reads one key of a mounted Secret or ConfigMap, or returns undefined if its file does not exist. The text is trimmed,
 * because most editors and shells append a newline.
 */
export async function readMountedText(disk: Disk, path: string): Promise<string | undefined> {
  try {
    const file = await disk.open(path, "read");
    try {
      return new TextDecoder().decode(await file.read(0, MAX_BYTES)).trim();
    } finally {
      await file.close();
    }
  } catch (error) {
    if (error instanceof DiskError && error.code === "ENOENT") return undefined;
    throw error;
  }
}

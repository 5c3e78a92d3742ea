import { DiskError } from "../../../server/ports/disk-error.ts";
import type { Disk } from "../../../server/ports/disk.ts";

/** Kubernetes takes no larger Secrets and ConfigMaps. */
const MAX_BYTES = 1024 * 1024;

/**
 * What a Secret or ConfigMap has under one of its keys, which is a file where kubelet has mounted it; undefined if there is
 * none. Without the line end that most editors and shells put behind it.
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
